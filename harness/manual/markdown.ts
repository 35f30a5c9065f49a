// As much Markdown as the project's own pages use.

export interface Fence {
  readonly line: number;
  readonly language: string;
  readonly code: string;
}

/** All fenced blocks, also those in lists and quotes. */
export function fences(page: string): readonly Fence[] {
  const blocks = page.matchAll(/^[ >]*(`{3,}|~{3,}) *(\w*).*\n([\s\S]*?)^[ >]*\1$/gm);
  return [...blocks].map(({ index, 2: language = '', 3: code = '' }) => ({
    line: page.slice(0, index).split('\n').length,
    language,
    code,
  }));
}

/** The text below a heading, up to the next one of any level. */
export function section(page: string, heading: string): string {
  const [, after = ''] = page.split(new RegExp(`^#+ ${heading}$`, 'm'));
  return after.split(/^#+ /m)[0] ?? '';
}

/** The cells of each row of a table, without its header. */
export function tableRows(text: string): readonly (readonly string[])[] {
  const rows = text.split('\n').filter((line) => line.startsWith('|'));
  return rows.slice(2).map((row) =>
    row
      .split(/(?<!\\)\|/)
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

export function backticked(text: string): readonly string[] {
  return [...text.matchAll(/`([^`\n]+)`/g)].map((match) => match[1] ?? '');
}

export interface LocalLink {
  /** Relative to the folder of the page; empty for a heading of the page itself. */
  readonly path: string;
  /** Without `#`; empty for a whole file. */
  readonly anchor: string;
}

/** All links to files of the project and to headings of the same page. */
export function localLinks(page: string): readonly LocalLink[] {
  const text = withoutCode(page);
  return [...text.matchAll(/\]\((?!\w+:)([^)#\s]*)(?:#([^)\s]*))?\)/g)].map((match) => ({
    path: match[1] ?? '',
    anchor: match[2] ?? '',
  }));
}

/** The anchors that GitHub gives to the headings of a page. */
export function anchors(page: string): readonly string[] {
  const headings = withoutCode(page).matchAll(/^#+ (.+)$/gm);
  return [...headings].map(([, heading = '']) =>
    heading
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  );
}

function withoutCode(page: string): string {
  return page.replace(/^```[\s\S]*?^```$/gm, '');
}
