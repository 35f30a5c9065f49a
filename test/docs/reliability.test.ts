import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMANDS } from '../../campaigns/support/commands.mjs';
import { PAGE_PATH, recordedFigures, reliabilityPage } from '../../scripts/reliability.ts';
import { section, tableRows } from '../readme/markdown.ts';

const recorded = recordedFigures();
const races = recorded.filter(({ name }) => name === 'races');

test('docs/internals/reliability.md is made of the figures that were recorded', () => {
  const advice =
    'docs/internals/reliability.md is stale: run `npm run docs:reliability` and commit it';
  expect(readFileSync(PAGE_PATH, 'utf8'), advice).toBe(reliabilityPage(recorded));
});

test('every recorded campaign can be repeated by the command it names', () => {
  for (const { command } of recorded) {
    const [, script = '', name = ''] = /^npm run (\w+)(?: -- (\w[\w-]*))?/.exec(command) ?? [];
    expect(Object.keys(COMMANDS[script] ?? {}), command).toContain(name);
  }
});

test('a campaign has one row under its guarantee: the test, the result and the command', () => {
  expect(tableRows(section(reliabilityPage(races), 'Membership converges'))).toEqual([
    [
      'Two nodes dial each other simultaneously, 10,000 times',
      'races without exactly one session: 0',
      '`campaign -- races`',
    ],
  ]);
});

test('a failed check is named in the row of its campaign, with a rounded time and its limit', () => {
  const slow = { goal: 'at most 5 s', measured: '5,437.5 ms', ok: false };
  const failed = races.map((figures) => ({
    ...figures,
    rows: figures.rows.map((row) => (row.what === 'the slowest race' ? { ...row, ...slow } : row)),
  }));
  expect(reliabilityPage(failed)).toContain(
    '| races without exactly one session: 0; the slowest race: 5,400 ms (**check failed**) |',
  );
});

test('a campaign without a summary shows its title, and counts its goals', () => {
  const unknown = races.map((figures) => ({ ...figures, name: 'new', title: 'A new campaign' }));
  expect(reliabilityPage(unknown)).toContain('| A new campaign | 8 of 8 checks passed |');
});

test('a summary that names a goal which was not recorded is an error', () => {
  const others = races.map((figures) => ({ ...figures, name: 'rotation' }));
  expect(() => reliabilityPage(others)).toThrow('rotation.json has no row with');
});
