import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import { run } from '../../harness/child-process.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const GUARD = join(ROOT, 'harness/loopback-guard.cjs');

describe('a DNS lookup that the loopback guard refuses in a child process, which ignores the error,', () => {
  /**
   * The child program loads the guard only if its parent has passed the guard on. The mock is
   * loaded first, so the guard wraps it and no real lookup can happen.
   */
  const FILES = {
    'mock.cjs': "require('node:dns').lookup = () => console.log('the mock was asked');",
    'child.cjs': `
      if (!require.cache[require.resolve('./mock.cjs')]) throw new Error('there is no mock');
      require('node:dns').lookup('shop.example', () => process.kill(process.pid, 'SIGKILL'));`,
    'start.cjs': `
      const env = { NODE_OPTIONS: '--require ./mock.cjs' };
      require('node:child_process').spawnSync(process.execPath, ['child.cjs'], { env });`,
    'campaign.cjs': `require(${JSON.stringify(GUARD)}); require('./start.cjs');`,
    'a.test.mjs': `
      import { createRequire } from 'node:module';
      import { test } from 'vitest';
      test('offends', () => void createRequire(import.meta.url)('./start.cjs'));
      test('behaves', () => {});`,
    'vitest.config.mjs': `export default { test: {
      reporters: [['json', { stdout: true }]],
      setupFiles: ${JSON.stringify(join(ROOT, 'test/support/loopback-setup.ts'))},
    } };`,
  };

  /** `env -i` starts the program outside of the guard of this test, as a user would. */
  function runAlone(...args: readonly string[]) {
    mkdirSync(join(ROOT, '.tmp'), { recursive: true });
    const cwd = mkdtempSync(join(ROOT, '.tmp/guard-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text);
    return spawnSync('env', ['-i', process.execPath, ...args], { cwd, encoding: 'utf8' });
  }

  test('makes the campaign that started the child fail', () => {
    const { status, stderr } = runAlone('campaign.cjs');
    expect(stderr).toMatch(/has refused:\n {2}a lookup of shop\.example, by .*child\.cjs/);
    expect(status).toBe(1);
  });

  test('makes the test that started the child fail, and no other test', () => {
    const vitest = join(ROOT, 'node_modules/vitest/vitest.mjs');
    const { status, stdout } = runAlone(vitest, 'run');
    expect(JSON.parse(stdout).testResults[0].assertionResults).toMatchObject([
      { status: 'failed', failureMessages: [expect.stringContaining('a lookup of shop.example')] },
      { status: 'passed' },
    ]);
    expect(status).toBe(1);
  });
});

test('the child processes of a test load the loopback guard, whatever `env` they are given', async () => {
  const args = ['-p', `${JSON.stringify(GUARD)} in require.cache`];
  for (const options of [{}, { env: {} }, { env: { NODE_OPTIONS: '--no-warnings' } }]) {
    expect(String(spawnSync(process.execPath, args, options).stdout)).toBe('true\n');
    expect((await run(process.execPath, args, options)).stdout).toBe('true\n');
  }
});
