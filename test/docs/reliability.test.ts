import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { COMMANDS } from '../../campaigns/support/commands.mjs';
import { PAGE_PATH, recordedFigures, reliabilityPage } from '../../scripts/reliability.ts';
import { tableRows } from '../readme/markdown.ts';

const recorded = recordedFigures();
const races = recorded.filter(({ name }) => name === 'races');

test('docs/reliability.md is made of the figures that were recorded', () => {
  const advice = 'docs/reliability.md is stale: run `npm run docs:reliability` and commit it';
  expect(readFileSync(PAGE_PATH, 'utf8'), advice).toBe(reliabilityPage(recorded));
});

test('every recorded campaign can be repeated by the command it names', () => {
  for (const { command } of recorded) {
    const [, script = '', name = ''] = /^npm run (\w+)(?: -- (\w[\w-]*))?/.exec(command) ?? [];
    expect(Object.keys(COMMANDS[script] ?? {}), command).toContain(name);
  }
});

test('a campaign has one row: what happens, the goal, the result and the command', () => {
  const page = reliabilityPage(races);
  expect(page).toContain('\nCampaigns: 1. Goals: 8. Missed: 0.\n');
  expect(tableRows(page.split('\n## ')[0] ?? '')).toEqual([
    [
      'Two nodes dial each other at the same moment, 10,000 times',
      'races without exactly one session: none',
      '0',
      '`campaign -- races`',
    ],
  ]);
});

test('a missed goal is named above the table', () => {
  const missed = races.map((figures) => ({
    ...figures,
    rows: figures.rows.map((row, at) => (at === 3 ? { ...row, measured: '2', ok: false } : row)),
  }));
  const page = reliabilityPage(missed);
  expect(page).toContain('Missed: 1.\n\n- **missed**: connect() that failed (Two nodes that dial');
});

test('a campaign without a summary shows its title, and counts its goals', () => {
  const unknown = races.map((figures) => ({ ...figures, name: 'new', title: 'A new campaign' }));
  expect(reliabilityPage(unknown)).toContain('| A new campaign | all goals | 8 met |');
});

test('a summary that names a goal which was not recorded is an error', () => {
  const others = races.map((figures) => ({ ...figures, name: 'rotation' }));
  expect(() => reliabilityPage(others)).toThrow('rotation.json has no row with');
});
