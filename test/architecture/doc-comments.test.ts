/** A doc comment is shown in an editor's hover, so it must stay short. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const SOURCES = new URL('../../src/', import.meta.url);
const MAX_WORDS = 300;

/** One message for each doc comment that is too long. Examples and tags count as words too. */
function longComments(path: string, source: string): readonly string[] {
  return [...source.matchAll(/(?<=^ *)\/\*\*(.*?)\*\//gms)].flatMap(({ index, 1: text = '' }) => {
    const words = text.replace(/^ *\*/gm, '').match(/\S+/g)?.length ?? 0;
    if (words <= MAX_WORDS) return [];
    const line = source.slice(0, index).split('\n').length;
    return (
      `${path}:${line}: the doc comment has ${words} words, and may have ${MAX_WORDS}. Keep a ` +
      'summary, the defaults and an example, and move the other rules to a file in ' +
      'scripts/reference/rules/, as docs/contributing/documentation.md describes.'
    );
  });
}

test('no doc comment in src/ has more than 300 words', () => {
  const found = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.tsx?$/.test(name))
    .flatMap((name) => longComments(`src/${name}`, readFileSync(new URL(name, SOURCES), 'utf8')));
  expect(found).toEqual([]);
});

test('a doc comment of 301 words is reported with its line, and one of 300 words is not', () => {
  const commentOf = (words: number) => `\n  /**\n${'   * word\n'.repeat(words)}   */`;
  expect(longComments('a.ts', commentOf(300))).toEqual([]);
  expect(longComments('a.ts', commentOf(301))).toEqual([
    expect.stringMatching(/^a\.ts:2: the doc comment has 301 words.*scripts\/reference\/rules\//),
  ]);
});
