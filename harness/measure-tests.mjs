// Runs test files for a campaign, and collects what they write through test/support/timing.ts.
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { spawn } from './child-process.mjs';
import { exactly } from './goals.mjs';

/**
 * Runs the files one at a time. Returns their lines, and a row for the report that counts failures.
 *
 * @param {readonly string[]} files
 * @param {Record<string, string>} env Further environment variables of the tests.
 */
export async function measureTests(files, env = {}) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-figures-'));
  const figuresFile = join(folder, 'figures');
  const resultsFile = join(folder, 'results.json');
  writeFileSync(figuresFile, '');
  // The report file of vitest.config.ts overrides `--outputFile`.
  const outputs = { CHARTMESH_FIGURES: figuresFile, CHARTMESH_REPORT: resultsFile };
  try {
    const tests = spawn(
      'node_modules/.bin/vitest',
      [
        ...['run', '--no-file-parallelism', '--reporter', 'verbose'],
        ...['--reporter', 'json', '--outputFile', resultsFile, ...files],
      ],
      { stdio: 'inherit', env: { ...process.env, ...env, ...outputs } },
    );
    for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => tests.kill(signal));
    const [code] = await once(tests, 'exit');

    const { testResults, numFailedTests } = JSON.parse(readFileSync(resultsFile, 'utf8'));
    if (testResults.length !== files.length) {
      throw new Error(`${testResults.length} of ${files.length} test files were run`);
    }
    const lines = readFileSync(figuresFile, 'utf8').split('\n').filter(Boolean);
    // A file that cannot be loaded fails the run, but none of its tests.
    const failures = numFailedTests || Number(code !== 0);
    return {
      lines: lines.map((line) => JSON.parse(line)),
      outcome: exactly('tests that did not hold', 0, failures),
    };
  } finally {
    rmSync(folder, { recursive: true });
  }
}
