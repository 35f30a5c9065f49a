import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { releaseProblem } from '../../harness/release.mjs';

test('a git history without the release is reported as the reason why nothing is built', () => {
  const checkout = mkdtempSync(join(tmpdir(), 'chartmesh-history-'));
  onTestFinished(() => rmSync(checkout, { recursive: true }));
  execFileSync('git', ['init', '--quiet', checkout]);
  expect(releaseProblem('0.1.0-a', checkout)).toBe(
    'the git history lacks release 0.1.0-a: a shallow clone, or no clone',
  );
});
