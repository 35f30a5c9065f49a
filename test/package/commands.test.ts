/** The commands of the pages, as written, in a project that has installed the package. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../harness/manual/blocks.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { describeNats, NatsServer } from '../support/nats-server.ts';
import { namespaceProblem } from '../support/network-namespace.ts';
import { COMMANDS_LIMIT_MS, Terminal } from '../support/terminal.ts';
import { npm } from './managers.ts';
import { packedTarball } from './packed.ts';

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
  const tarball = packedTarball();
  npm.add(folder, [tarball.path, 'xstate@5', 'rxjs']);
}, COMMANDS_LIMIT_MS);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Writes the files, and returns a terminal whose fake browser only records the address to open. */
function project(files: Readonly<Record<string, string>>) {
  for (const [name, text] of Object.entries({ ...files, opened: '' })) {
    writeFileSync(join(folder, name), text);
  }
  const terminal = new Terminal(folder);
  terminal.env.DISPLAY = 'none';
  terminal.replace('xdg-open', 'echo "$1" > opened');
  return { terminal, opened: () => readFileSync(join(folder, 'opened'), 'utf8') };
}

describeNats('keyed requests over NATS', () => {
  test('the program fails with MissingPackageError, and works after the `npm install` command of the page', async () => {
    const server = await NatsServer.start();
    onTestFinished(() => server.kill());
    const program = blockOf('docs/cluster/keyed-requests.md', '// nats.ts').replace(
      '127.0.0.1:4222',
      server.url,
    );
    const { terminal } = project({ 'program.mjs': program });
    const before = terminal.start('node program.mjs');
    expect(await before.exit()).toBe(1);
    expect(before.stderr).toContain('MissingPackageError');

    await terminal.run(blockOf('docs/cluster/keyed-requests.md', 'npm install'));
    expect((await terminal.run('node program.mjs')).stdout).toBe('hello\n');
  });
});

describeUnless(namespaceProblem(), 'with the addresses and ports of the page', () => {
  test('the command of docs/production/console.md serves the console of a cluster, and opens a browser', async () => {
    const { terminal, opened } = project({ 'seed.mjs': SEED });
    terminal.goOffline('10.0.0.1');
    const seed = terminal.start('node seed.mjs');
    await seed.until(/started/);
    const page = terminal.start(blockOf('docs/production/console.md', 'chartmesh console'));
    const [address] = await page.until(/http:\S+/);
    expect(address).toMatch(/^http:\/\/127\.0\.0\.1:4380\/\?token=[\w-]{32}$/);
    await expect.poll(opened).toMatch(/^http:\/\/127\.0\.0\.1:4380\/\?token=[\w-]{32}\n$/);
    expect(opened()).not.toContain(address);
    const cookie = `chartmesh-4380=${new URL(address).searchParams.get('token')}`;
    expect(await terminal.fetch('http://127.0.0.1:4380/', 'GET', cookie)).toContain('<title>');
    await seed.until(/^guest\.joined$/m);
  });
});
