/** The generated pages of the reference, and the hand-written rules that they include. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, test } from 'vitest';
import { anchors, localLinks } from '../../../harness/manual/markdown.ts';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const FOLDER = join(ROOT, 'docs/reference');
const read = (name: string) => readFileSync(join(FOLDER, name), 'utf8');

/** A heading that repeats, such as `retry()`, has the anchors `retry`, `retry-1` and so on. */
function numberedAnchors(page: string): readonly string[] {
  return anchors(page).map((anchor, index, all) => {
    const earlier = all.slice(0, index).filter((each) => each === anchor).length;
    return earlier > 0 ? `${anchor}-${earlier}` : anchor;
  });
}

describe.each(readdirSync(FOLDER))('the reference page %s', (page) => {
  test('links only to files and headings that exist', () => {
    const dead = localLinks(read(page)).filter(({ path, anchor }) => {
      const target = path || page;
      if (!existsSync(join(FOLDER, target))) return true;
      return anchor !== '' && !numberedAnchors(read(target)).includes(anchor);
    });
    expect(dead).toEqual([]);
  });

  test('has at most 5,500 words', () => {
    const advice = 'Split the page by topic in scripts/reference/topics.mjs';
    expect(read(page).split(/\s+/).length, advice).toBeLessThanOrEqual(5_500);
  });
});

describe('`withRules`, which inserts hand-written rules into the generated reference,', async () => {
  const { withRules } = await import(join(ROOT, 'scripts/reference/rules.mjs'));
  const pointingTo = (page: string) =>
    new Map([
      ['a.md', `# A\n\n## run()\n\nRuns.\n\nSee \`docs/reference/${page}\` for limits.\n`],
      ['b.md', '# B\n'],
    ]);
  const rules = new Map([['run', '## Limits\n\nAt most one.']]);

  test('replaces the "See ..." sentence of a doc comment with the rules, if it names its own page', () => {
    expect(withRules(pointingTo('a.md'), rules).get('a.md')).toBe(
      '# A\n\n## run()\n\nRuns.\n\n### Limits\n\nAt most one.\n',
    );
  });

  test('appends the rules to another page if the doc comment names that page, and links to them', () => {
    const pages = withRules(pointingTo('b.md'), rules);
    expect(pages.get('a.md')).toContain('See [B](b.md#run) for limits.');
    expect(pages.get('b.md')).toContain('[`run`](a.md#run).\n\n### Limits\n\nAt most one.\n');
  });

  test.each([
    ['a file has no export', 'a.md', new Map([...rules, ['gone', 'Text.']]), 'gone.md is unused'],
    ['a comment has no file', 'a.md', new Map(), 'needs scripts/reference/rules/run.md'],
    ['a comment names a missing page', 'c.md', rules, 'names c.md: no such page'],
  ])('throws if %s', (_, page, files, message) => {
    expect(() => withRules(pointingTo(page), files)).toThrow(message);
  });
});
