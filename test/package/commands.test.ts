/** The commands of the pages, as written, in a project that has installed the package. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../readme/blocks.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { describeNats, NatsServer } from '../support/nats-server.ts';
import { namespaceProblem } from '../support/network-namespace.ts';
import { COMMANDS_LIMIT_MS, Terminal } from '../support/terminal.ts';
import { npm } from './managers.ts';
import { packTarball } from './packed.ts';

/** The steps that the text below the commands of the inspector names. */
const INSPECTED = `
  import { createWebSocketInspector } from '@statelyai/inspect';
  import { Cluster } from 'chartmesh';
  import { WebSocket } from 'ws';
  const browser = new WebSocket('ws://localhost:8080');
  const shown = new Promise((resolve) =>
    browser.on('message', (data) => JSON.parse(data).snapshot?.value === 'running' && resolve()),
  );
  const inspector = createWebSocketInspector({ url: 'ws://127.0.0.1:8080' });
  await Cluster.start({ nodeName: 'a', host: '127.0.0.1', inspect: inspector.inspect });
  await shown;
  browser.close();
  await Cluster.stop();
  inspector.stop();
`;

const SEED = `
  import { Cluster } from 'chartmesh';
  Cluster.events$.subscribe(({ type }) => console.log(type));
  await Cluster.start({ nodeName: 'web', host: '10.0.0.1', port: 4369 });
  console.log('started');
`;

let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'chartmesh-project-'));
  writeFileSync(join(folder, 'package.json'), JSON.stringify({ private: true }));
  const tarball = packTarball();
  npm.add(folder, [tarball.path, 'xstate', 'rxjs']);
  tarball.remove();
}, COMMANDS_LIMIT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Its browser only records the address. */
function project(files: Readonly<Record<string, string>>) {
  for (const [name, text] of Object.entries({ ...files, opened: '' })) {
    writeFileSync(join(folder, name), text);
  }
  const terminal = new Terminal(folder);
  terminal.env.DISPLAY = 'none';
  terminal.replace('xdg-open', 'echo "$1" > opened');
  return { terminal, opened: () => readFileSync(join(folder, 'opened'), 'utf8') };
}

describeNats('docs/nats.md', () => {
  test('installs the client that its program lacks', async () => {
    const server = await NatsServer.start();
    onTestFinished(() => server.kill());
    const program = blockOf('docs/nats.md', 'natsTransport(').replace('127.0.0.1:4222', server.url);
    const { terminal } = project({ 'program.mjs': program });
    const before = terminal.start('node program.mjs');
    expect(await before.exit()).toBe(1);
    expect(before.stderr).toContain('MissingPackageError');

    await terminal.run(blockOf('docs/nats.md', 'npm install'));
    expect((await terminal.run('node program.mjs')).stdout).toBe('hello\n');
  });
});

describeUnless(namespaceProblem(), 'with the addresses and ports of the page', () => {
  test('docs/membership.md starts three nodes, and stops them in two ways', async () => {
    const { terminal } = project({ 'node.mjs': blockOf('docs/membership.md', 'const [nodeName') });
    terminal.goOffline();
    const shell = terminal.start(`${blockOf('docs/membership.md', 'node node.mjs')}
      until [ -e next ]; do sleep 0.05; done
      kill %1
      wait`);
    await shell.until(/(?:^connected nodes: 2$[\s\S]*?){3}/m);
    await shell.until(/^started c@/m);
    terminal.interrupt('node node.mjs c');
    await shell.until(/(?:^down: c@127\.0\.0\.1:4003 \(graceful_shutdown\)$[\s\S]*?){2}/m);
    await terminal.run('touch next');
    await shell.until(/^down: a@127\.0\.0\.1:4001 \(connection_closed\)$/m);
  });

  test('docs/observability.md starts an inspector, which shows a node', async () => {
    const { terminal, opened } = project({ 'service.mjs': INSPECTED });
    const [install = '', ...serve] = blockOf('docs/observability.md', 'npm install').split('\n');
    await terminal.run(install);
    terminal.goOffline('10.0.0.1');
    terminal.start(serve.join('\n'));
    await expect.poll(opened).toBe('http://localhost:8080\n');
    // The page warns of both: all interfaces, and the content of another site.
    expect(await terminal.fetch('http://10.0.0.1:8080')).toContain('https://stately.ai/');
    await terminal.run('node service.mjs');
  });

  test('docs/operate.md serves the page of a cluster, and opens a browser', async () => {
    const { terminal, opened } = project({ 'seed.mjs': SEED });
    terminal.goOffline('10.0.0.1');
    const seed = terminal.start('node seed.mjs');
    await seed.until(/started/);
    const page = terminal.start(blockOf('docs/operate.md', 'chartmesh page'));
    const [address] = await page.until(/http:\S+/);
    expect(address).toBe('http://127.0.0.1:4380/');
    await expect.poll(opened).toBe(`${address}\n`);
    expect(await terminal.fetch(address)).toContain('<title>');
    await seed.until(/^guest\.joined$/m);
  });
});
