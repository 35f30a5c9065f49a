import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openBrowser } from '../../../src/cli/page/open-browser.ts';
import { describeUnless } from '../../support/describe-unless.ts';

/** The arguments that the browser received, one line per launch. */
function fakeBrowser() {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const told = join(folder, 'told');
  const script = `#!/bin/sh\necho "$1 $DISPLAY [$CHARTMESH_SECRET]" >> ${told}\n`;
  writeFileSync(join(folder, 'xdg-open'), script, { mode: 0o755 });
  return { folder, read: () => (existsSync(told) ? readFileSync(told, 'utf8') : '') };
}

const problem = process.platform === 'win32' ? 'its browser is a shell script' : null;

describeUnless(problem, '`openBrowser`', () => {
  test('passes the browser the address, but not CHARTMESH_SECRET', async () => {
    const { folder, read } = fakeBrowser();
    const env = { PATH: folder, DISPLAY: ':7', CHARTMESH_SECRET: 'hush' };
    openBrowser('http://127.0.0.1:4380/?token=once', 'linux', env);
    await expect.poll(read).toContain('127.0.0.1');
    expect(read()).toBe('http://127.0.0.1:4380/?token=once :7 []\n');
  });
});
