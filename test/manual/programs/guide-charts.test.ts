/** The drawings in docs/charts show the machines of the manual as they are. */
import { readdirSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';
import { expect, test } from 'vitest';
import { localLinks } from '../../../harness/manual/markdown.ts';
import { CHARTS_DIR, chartIn, drawings, GUIDE_CHARTS } from '../../../scripts/guide-charts.ts';
import { sourceOf } from './load-source.ts';

const ADVICE = 'the drawing is stale: run `npm run docs:charts` and commit the result';
const stored = (name: string) => readFileSync(`${CHARTS_DIR}${name}`, 'utf8');

// The hash of a chart covers its states and transitions, so this test need not compute a layout.
test.each(Object.entries(GUIDE_CHARTS))(
  'the drawing %s matches the machine on its page, and the page links to it',
  async (name, source) => {
    const [, hash] = /data-chart="(.+?)"/.exec(stored(name)) ?? [];
    expect(hash, ADVICE).toBe((await chartIn(source)).hash);
    const links = localLinks(sourceOf(source.page));
    expect(links.map(({ path }) => posix.join(posix.dirname(source.page), path))).toContain(
      `docs/charts/${name}`,
    );
  },
);

test('docs/charts contains exactly the drawings that the manual uses', () => {
  expect(readdirSync(CHARTS_DIR).sort(), ADVICE).toEqual(Object.keys(GUIDE_CHARTS).sort());
});

test('a drawing has the states, the steps and the transitions of its machine', () => {
  const texts = stored('home.svg').match(/(?<=>)[^<>]+(?=<\/text>)/g) ?? [];
  expect(texts).toEqual(
    expect.arrayContaining(['open', 'charging', 'charge', 'paid', 'pay', 'charge done']),
  );
});

test('the stored drawings equal freshly generated ones, including their layout and style', async () => {
  for (const [name, text] of await drawings()) expect(stored(name), ADVICE).toBe(text);
});
