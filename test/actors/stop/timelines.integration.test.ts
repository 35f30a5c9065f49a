/**
 * Each row is the whole timeline of a stop with one or two kinds of work, so that the diff of a
 * change shows what it does to every stop. `vitest run --update` rewrites the tables.
 */
import { expect, test } from 'vitest';
import { KINDS, timelineOf } from './kinds-of-work.ts';

const NAMES = Object.keys(KINDS);
const PAIRS = NAMES.flatMap((name, at) => NAMES.slice(at + 1).map((other) => [name, other]));
const ROWS = [[], ...NAMES.map((name) => [name]), ...PAIRS];

test.for([
  ['a lone node', 1, 'timelines-alone.txt'],
  ['one of two nodes', 2, 'timelines-of-two.txt'],
] as const)('the stop of %s follows its timeline for each pair of kinds of work', async (row) => {
  const [, nodes, file] = row;
  let table = '';
  for (const kinds of ROWS)
    table += `${kinds.join(' + ') || 'nothing'}: ${await timelineOf(kinds, nodes)}\n`;
  await expect(table).toMatchFileSnapshot(file);
});
