/** The package as people install it, with each package manager, in a project of its own. */
import { spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { Terminal } from '../support/terminal.ts';
import { emptyProject } from './empty-project.ts';
import { installManagers, type Manager, npm, pnpm, yarn, yarnClassic } from './managers.ts';
import { packedTarball, ROOT, type Tarball } from './packed.ts';
import { cloneOfSources } from './sources.ts';
import { expectNodesMeet } from './two-nodes.ts';

/**
 * A long timeout, because installing from a git URL builds the package with all its development
 * dependencies.
 */
const INSTALL_TIMEOUT_MS = 300_000;

let tarball: Tarball;
let clone: string;
beforeAll(() => {
  tarball = packedTarball();
  clone = cloneOfSources();
}, INSTALL_TIMEOUT_MS);
afterAll(() => {
  if (clone) rmSync(clone, { recursive: true, force: true });
});

const managers: readonly (readonly [string, Manager])[] = [
  ['pnpm', pnpm({ 'msgpackr-extract': false })],
  ['yarn classic', yarnClassic],
  ['yarn with node_modules', yarn('node-modules')],
  ["yarn with plug'n'play", yarn('pnp')],
];

test('npm installs the tarball, and two nodes of the installed package connect', {
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  await expectInstalls(npm, tarball.path);
});

test.each(managers)(
  '%s installs the tarball, and two nodes of the installed package connect',
  {
    tags: 'full',
    timeout: INSTALL_TIMEOUT_MS,
  },
  async (_, manager) => {
    installManagers();
    await expectInstalls(manager, tarball.path);
  },
);

test('npm installs and builds the package from a git URL, and two nodes of it connect', {
  tags: 'full',
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  const folder = emptyProject();
  await new Terminal(folder).run(withClone(blockOf('README.md', 'npm install git+')));
  await expectNodesMeet(folder);
});

test('pnpm installs and builds the package from a git URL if `allowBuilds` permits it, and two nodes of it connect', {
  tags: 'full',
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  installManagers();
  const [url = ''] = /git\+\S+/.exec(withClone(blockOf('README.md', 'npm install git+'))) ?? [];
  const files = {
    'pnpm-workspace.yaml': withClone(blockOf('docs/start/installing.md', 'allowBuilds')),
  };
  await expectInstalls({ ...pnpm({}), files }, url);
});

test('the first commands of the README work in a fresh clone', {
  tags: 'full',
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  const [demo = '', tests = '', ...rest] = blockOf('README.md', 'npm run demo').trim().split('\n');
  expect(rest).toEqual([]);
  const fresh = cloneOfSources();
  onTestFinished(() => rmSync(fresh, { recursive: true, force: true }));
  expect((await new Terminal(fresh).run(demo)).stdout).toMatch(/^Shown in /m);

  // Running all tests again would take minutes, so this only checks that .ci/run contains the same
  // commands.
  const steps = readFileSync(join(ROOT, '.ci/run'), 'utf8')
    .split('\n')
    .map((line) => line.trim());
  const commands = tests.replace(/ *#.*/, '').split(' && ');
  expect(steps.filter((step) => commands.includes(step))).toEqual(commands);
});

test('the `prepare` script succeeds without building if the development dependencies are not installed', () => {
  const { status, stderr } = spawnSync(process.execPath, ['scripts/prepare.mjs'], {
    cwd: clone,
    encoding: 'utf8',
  });
  expect(stderr).toBe('dist/ is not built: the development dependencies are not installed\n');
  expect(status).toBe(0);
});

function withClone(block: string): string {
  return block.replace('/path/to/chartmesh', clone);
}

async function expectInstalls(manager: Manager, source: string): Promise<void> {
  const folder = emptyProject(manager.files);
  manager.add(folder, [source, 'xstate@5', 'rxjs']);
  await expectNodesMeet(folder, manager.nodeOptions);
}
