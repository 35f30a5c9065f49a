/** Tests the summary that is printed at the end of a CI run. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const file = (name: string, seconds: number, ...statuses: string[]) => ({
  ...{ name, startTime: 0, endTime: seconds * 1000 },
  assertionResults: statuses.map((status) => ({ status })),
});

test('the summary lists slow files, and counts each test once', () => {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-summary-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const write = (name: string, ...testResults: object[]) =>
    writeFileSync(join(folder, name), JSON.stringify({ success: true, testResults }));
  write('tests-quick.json', file('split', 1, 'passed', 'skipped'), file('twice', 2, 'passed'));
  write('tests-slow.1.json', file('split', 4, 'skipped', 'passed'), file('unrun', 0, 'skipped'));
  write('tests-slow.2.json', file('twice', 3, 'failed'));

  const args = ['scripts/test-summary.mjs', folder];
  expect(execFileSync(process.execPath, args, { encoding: 'utf8' }).split('\n')).toEqual([
    ...['slowest files of quick:', '     2.0 s  twice', '     1.0 s  split'],
    ...['slowest files of slow:', '     4.0 s  split', '     3.0 s  twice'],
    ...['2 passed, 1 failed, 1 skipped', ''],
  ]);
});
