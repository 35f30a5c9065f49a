/** The package as people install it, with each package manager, in a project of its own. */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { clone, expectInstalls, INSTALL_TIMEOUT_MS, tarball } from './installs.fixtures.ts';
import { npm } from './managers.ts';

test('npm installs the tarball, and two nodes of the installed package connect', {
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  await expectInstalls(npm, tarball.path);
});

test('the `prepare` script succeeds without building if the development dependencies are not installed', () => {
  const { status, stderr } = spawnSync(process.execPath, ['scripts/prepare.mjs'], {
    cwd: clone,
    encoding: 'utf8',
  });
  expect(stderr).toBe('dist/ is not built: the development dependencies are not installed\n');
  expect(status).toBe(0);
});
