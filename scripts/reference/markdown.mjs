// Small pieces of Markdown, and the anchors that GitHub and the site give to headings.

export const code = (text) => `\`${text}\``;

export const blocks = (...parts) => parts.filter(Boolean).join('\n\n');

export function table(head, rows) {
  const cell = (text) => text.replace(/\s*\n\s*/g, ' ').replace(/(?<!\\)\|/g, '\\|');
  const line = (cells) => `| ${cells.map(cell).join(' | ')} |`;
  return [head, head.map(() => '---'), ...rows].map(line).join('\n');
}

export function slugOf(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-');
}

/** The headings of a page. One that repeats gets `-1`, `-2` and so on in its anchor. */
export function headingsOf(page) {
  const counts = new Map();
  const found = page.replace(/^```[\s\S]*?^```$/gm, '').matchAll(/^(#+) (.+)$/gm);
  return [...found].map(([, { length: level }, text]) => {
    const slug = slugOf(text);
    const count = counts.get(slug) ?? 0;
    counts.set(slug, count + 1);
    return {
      level,
      name: text.replace(/\\|~~|\(\)|\?/g, ''),
      anchor: count ? `${slug}-${count}` : slug,
    };
  });
}
