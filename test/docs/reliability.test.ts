import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMANDS } from '../../campaigns/support/commands.mjs';
import { PAGE_PATH, recordedFigures, reliabilityPage } from '../../scripts/reliability.ts';
import { section, tableRows } from '../readme/markdown.ts';
import { runProgram } from '../readme/run-program.ts';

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
      '**passed** 7 of 7; races without exactly one session: 0',
      '',
      '`campaign -- races`',
    ],
  ]);
});

test('a slow run passes, and its row has the rounded time with the goal', () => {
  const slow = { goal: 'at most 5 s', measured: '5,437.5 ms', ok: false };
  const failed = races.map((figures) => ({
    ...figures,
    rows: figures.rows.map((row) => (row.what === 'the slowest race' ? { ...row, ...slow } : row)),
  }));
  expect(reliabilityPage(failed)).toContain(
    '| **passed** 7 of 7; races without exactly one session: 0 | the slowest race: 5,400 ms (goal: at most 5 s) |',
  );
});

const LOST = { what: 'events lost', goal: 'none', measured: '2', ok: false };
const SLOW = { what: 'the slowest ask', goal: 'at most 250 ms', measured: '560 ms', ok: false };
const EARLY = { what: 'first nodeDown', goal: 'at least 900 ms', measured: '17 ms', ok: false };

test('a broken guarantee fails its campaign, and is named', () => {
  const failed = races.map((figures) => ({ ...figures, rows: [...figures.rows, LOST] }));
  expect(reliabilityPage(failed)).toContain(
    '| **failed** 1 of 8; races without exactly one session: 0; events lost: 2 (goal: none) |',
  );
});

test.each([
  [1, 'FAILED', { rows: [LOST] }],
  [1, 'FAILED', { rows: [EARLY] }],
  [0, 'figure, above its goal', { rows: [SLOW] }],
  [1, 'FAILED', { rows: [SLOW], judgesSpeed: true }],
])('a report exits with %i, and says %j, for %j', async (code, result, figures) => {
  const program = runProgram(`
    import { report } from '../../campaigns/support/report.mjs';
    report(${JSON.stringify({ name: 'new', title: 'A new campaign', ...figures })});
  `);
  expect(await program.exit(), program.log).toBe(code);
  expect(program.stdout).toContain(result);
});

test('a campaign without a summary shows its title, and counts its goals', () => {
  const unknown = races.map((figures) => ({ ...figures, name: 'new', title: 'A new campaign' }));
  expect(reliabilityPage(unknown)).toContain('| A new campaign | **passed** 7 of 7 |');
});

test('a summary that names a goal which was not recorded is an error', () => {
  const others = races.map((figures) => ({ ...figures, name: 'rotation' }));
  expect(() => reliabilityPage(others)).toThrow('rotation.json has no row with');
});
