import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { Terminal } from '../support/terminal.ts';
import { emptyProject } from './empty-project.ts';
import { clone, expectInstalls, INSTALL_TIMEOUT_MS, tarball } from './installs.fixtures.ts';
import { installManagers, type Manager, pnpm, yarn, yarnClassic } from './managers.ts';
import { ROOT } from './packed.ts';
import { cloneOfSources } from './sources.ts';
import { expectNodesMeet } from './two-nodes.ts';

const managers: readonly (readonly [string, Manager])[] = [
  ['pnpm', pnpm({ 'msgpackr-extract': false })],
  ['yarn classic', yarnClassic],
  ['yarn with node_modules', yarn('node-modules')],
  ["yarn with plug'n'play", yarn('pnp')],
];

test.each(managers)(
  '%s installs the tarball, and two nodes of the installed package connect',
  {
    timeout: INSTALL_TIMEOUT_MS,
  },
  async (_, manager) => {
    installManagers();
    await expectInstalls(manager, tarball.path);
  },
);

test('npm installs and builds the package from a git URL, and two nodes of it connect', {
  timeout: INSTALL_TIMEOUT_MS,
}, async () => {
  const folder = emptyProject();
  await new Terminal(folder).run(withClone(blockOf('README.md', 'npm install git+')));
  await expectNodesMeet(folder);
});

test('pnpm installs and builds the package from a git URL if `allowBuilds` permits it, and two nodes of it connect', {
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

function withClone(block: string): string {
  return block.replace('/path/to/chartmesh', clone);
}
