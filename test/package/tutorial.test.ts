/** The README's program and the tutorial as they are written, in a project outside the checkout. */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { namespaceProblem } from '../support/network-namespace.ts';
import { Terminal } from '../support/terminal.ts';
import { emptyProject } from './empty-project.ts';
import { packedTarball } from './packed.ts';
import { cloneOfSources } from './sources.ts';

const steps = {
  install: blockOf('docs/start/tutorial.md', 'npm init'),
  order: blockOf('docs/start/tutorial.md', '// order.ts'),
  server: blockOf('docs/start/tutorial.md', '// server.ts'),
  start: blockOf('docs/start/tutorial.md', 'node server.ts o-1'),
  pay: blockOf('docs/start/tutorial.md', 'ask orders/o-1'),
  kill: blockOf('docs/start/tutorial.md', 'kill -9'),
  history: blockOf('docs/start/tutorial.md', 'chartmesh history'),
  second: blockOf('docs/start/tutorial.md', '# without orders'),
  payOther: blockOf('docs/start/tutorial.md', 'ask orders/o-2'),
  page: blockOf('docs/start/tutorial.md', 'chartmesh console'),
  rename: blockOf('docs/start/tutorial.md', '+  initial'),
  check: blockOf('docs/start/tutorial.md', 'chartmesh check'),
  migrate: blockOf('docs/start/tutorial.md', '+  version'),
  test: blockOf('docs/start/tutorial.md', '// order.test.ts'),
  faults: blockOf('docs/start/tutorial.md', '// faults.test.ts'),
  trace: blockOf('docs/start/tutorial.md', 'Violated'),
  importGuard: blockOf('docs/start/tutorial.md', '+import'),
  guard: blockOf('docs/start/tutorial.md', '+        onError'),
  runTest: blockOf('docs/start/tutorial.md', 'node --test'),
};

const problem = namespaceProblem();

const SOURCES = {
  tarball: () => {
    const tarball = packedTarball();
    return tarball.path;
  },
  gitUrl: () => {
    const clone = cloneOfSources();
    onTestFinished(() => rmSync(clone, { recursive: true, force: true }));
    return `git+file://${clone}`;
  },
};

describeUnless(problem, 'the tutorial and the first programs of the manual', () => {
  const timeout = 600_000;
  test('work as written after installing from the tarball', { timeout }, () =>
    followFrom(SOURCES.tarball),
  );
  test('work as written after installing from a git URL', { timeout }, () =>
    followFrom(SOURCES.gitUrl),
  );

  async function followFrom(source: () => string) {
    const folder = emptyProject();
    rmSync(join(folder, 'package.json'));
    const terminalIn = (cwd: string) => {
      const terminal = new Terminal(cwd);
      terminal.env.PATH = `${dirname(process.execPath)}:${terminal.env.PATH}`;
      return terminal;
    };
    const terminal = terminalIn(folder);
    await terminal.run(steps.install.replace(/git\+\S+/, source()));
    terminal.goOffline();
    await Promise.all([
      followTutorial(folder, terminal),
      runShop(join(folder, 'readme'), terminalIn(join(folder, 'readme'))),
    ]);
    await runWelcome(folder, terminal);
  }
});

async function runShop(folder: string, terminal: Terminal) {
  mkdirSync(folder);
  writeFileSync(join(folder, 'shop.mjs'), blockOf('README.md', '// shop.mjs'));
  const session = blockOf('README.md', '$ node shop.mjs');
  const [pay, watch, kill] = [...session.matchAll(/^\$ ([^#\n]*)/gm)].map(([, line]) => line);
  terminal.goOffline();
  const paid = (file: string) => `until grep -q paid ${file}; do sleep 0.1; done`;
  const shell = terminal.start(`touch first second
    exec 3>&1 >>first; ${pay}
    ${paid('first')}
    exec >>second; ${watch}
    ${paid('second')}
    ${kill}
    until grep -q shipped second; do sleep 0.1; done
    cat second >&3`);
  expect(await shell.exit(), shell.log).toBe(0);
  expect(shell.stdout).toBe(session.replace(/^\$ .*\n/gm, ''));
}

async function runWelcome(folder: string, terminal: Terminal) {
  writeFileSync(join(folder, 'welcome.mjs'), blockOf('docs/start/installing.md', '// welcome.mjs'));
  const run = async () => (await terminal.run('node welcome.mjs')).stdout;
  expect([await run(), await run()]).toEqual(['Welcome, Ada!\nAny questions, Ada?\n', '']);
}

async function followTutorial(folder: string, terminal: Terminal) {
  const save = (text: string) =>
    writeFileSync(join(folder, /^\/\/ (\S+)/.exec(text)?.[1] ?? ''), text);
  const change = (diff: string) => {
    const side = (other: string) =>
      diff
        .split('\n')
        .filter((line) => line !== '' && !line.startsWith(other))
        .map((line) => line.slice(1))
        .join('\n');
    const before = readFileSync(join(folder, 'order.ts'), 'utf8');
    expect(before).toContain(side('+'));
    save(before.replace(side('+'), side('-')));
  };
  const [variable = ''] = steps.pay.split('\n');
  const withStore = (command: string) => `${variable}\n${command}`;
  /** Starts a server in the background, and a loop that lets its shell run the next command. */
  const serve = async (command: string) => {
    const next = 'until [ -e next ]; do sleep 0.05; done; mv next now; . ./now; wait';
    const shell = terminal.start(`${command.trim()} &\n${next}`);
    const [, pid = ''] = await shell.until(/^process (\d+) runs$/m);
    const end = async () => {
      writeFileSync(join(folder, 'next'), steps.kill.replace('PID', pid));
      await shell.exit();
    };
    return { shell, end };
  };

  save(steps.order);
  save(steps.server);
  const first = await serve(steps.start);
  await first.shell.until(/^o-2 is open$/m);
  await terminal.run(steps.pay);
  const [, key] = await first.shell.until(/^attempt 1: charging 4200 cents with the key (\S+)$/m);
  await first.end();

  const again = await serve(steps.start);
  await again.shell.until(/^o-1 is paid$/m);
  expect(again.shell.stdout.match(/^attempt .*/gm)).toEqual(
    [2, 3].map((attempt) => `attempt ${attempt}: charging 4200 cents with the key ${key}`),
  );
  await terminal.run(steps.pay);
  expect((await terminal.run(withStore(steps.history))).stdout).toMatch(/pay.*charging.*paid/s);

  const second = terminal.start(steps.second);
  await second.until(/^up: /m);
  await again.shell.until(/^up: /m);
  await again.end();
  await second.until(/^down: /m);
  await terminal.run(withStore(steps.payOther));
  await second.until(/^attempt 1: /m);

  terminal.replace('xdg-open', 'true');
  const page = terminal.start(withStore(steps.page));
  await page.until(/http:\/\/127\.0\.0\.1:\d+/);
  for (const program of [page, second]) program.dispose();
  await second.exit();

  await (await serve('node server.ts o-3')).end();
  change(steps.rename);
  const failed = terminal.start(withStore(steps.check));
  expect(await failed.exit(), failed.log).toBe(1);
  expect(failed.stdout).toMatch(/`open`.*"o-3".*states/s);
  change(steps.migrate);
  await terminal.run(withStore(steps.check));

  save(steps.test);
  expect((await terminal.run(steps.runTest)).stdout).toMatch(/pass 1$/m);

  save(steps.faults);
  const search = terminal.start(steps.runTest);
  expect(await search.exit(), search.log).toBe(1);
  for (const line of steps.trace.split('\n')) expect(search.stdout).toContain(line);
  change(steps.importGuard);
  change(steps.guard);
  expect((await terminal.run(steps.runTest)).stdout).toMatch(/pass 2$/m);
}
