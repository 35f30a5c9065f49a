import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { COMMANDS } from '../../campaigns/support/commands.mjs';
import { save } from '../../campaigns/support/report.mjs';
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

test('a campaign has one row: what happens, the goal, the result, its runs and the command', () => {
  const runs = [[], ['a goal'], []].map((missed) => ({ commit: 'abc', missed }));
  const page = reliabilityPage(races.map((figures) => ({ ...figures, commit: 'abc', runs })));
  expect(page).toContain('\nCampaigns: 1. Goals: 8. Missed in the last runs: 0.\n');
  expect(tableRows(page.split('\n## ')[0] ?? '')).toEqual([
    [
      'Two nodes dial each other at the same moment, 10,000 times',
      'races without exactly one session: none',
      '0',
      '2 of 3',
      'abc',
      '`campaign -- races`',
    ],
  ]);
});

test('a run that passes does not remove a run that has missed a goal', () => {
  const folder = `${mkdtempSync(join(tmpdir(), 'chartmesh-figures-'))}/`;
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [measured, ok] of [
    ['12,345.6 ms', false],
    ['5,437.5 ms', true],
  ] as const) {
    const rows = [{ what: 'meshed after the last start()', goal: 'at most 10 s', measured, ok }];
    const others = recorded.find(({ name }) => name === 'scale-50')?.rows ?? [];
    // Only the row above decides the run, whatever the real record has missed.
    const kept = others
      .filter(({ what }) => !what.includes('after the last start()'))
      .map((row) => ({ ...row, ok: true }));
    save({ ...races[0], name: 'scale-50', rows: [...rows, ...kept] }, folder);
  }
  expect(reliabilityPage(recordedFigures(folder))).toContain('| 5,400 ms | 1 of 2 |');
});

test('a missed goal is named above the table', () => {
  const missed = races.map((figures) => ({
    ...figures,
    rows: figures.rows.map((row, at) => (at === 3 ? { ...row, measured: '2', ok: false } : row)),
  }));
  const page = reliabilityPage(missed);
  expect(page).toContain(
    'Missed in the last runs: 1.\n\n- **missed**: connect() that failed (Two nodes that dial',
  );
});

test('a campaign without a summary shows its title, and counts its goals', () => {
  const unknown = races.map((figures) => ({ ...figures, name: 'new', title: 'A new campaign' }));
  expect(reliabilityPage(unknown)).toContain('| A new campaign | all goals | 8 met |');
});

test('a summary that names a goal which was not recorded is an error', () => {
  const others = races.map((figures) => ({ ...figures, name: 'rotation' }));
  expect(() => reliabilityPage(others)).toThrow('rotation.json has no row with');
});
