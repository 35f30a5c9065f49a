/** The commands of docs/cluster/ as they are written, in a project outside the checkout. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import { blockOf, filesOf } from '../../harness/manual/blocks.ts';
import { describeUnless } from '../support/describe-unless.ts';
import { namespaceProblem } from '../support/network-namespace.ts';
import { Terminal } from '../support/terminal.ts';
import { emptyProject } from './empty-project.ts';
import { packedTarball } from './packed.ts';

const problem = namespaceProblem();

/** Stands in for the inspector's page: prints the name and the state of each chart it receives. */
const BROWSER = `
  import { WebSocket } from 'ws';
  const names = new Map();
  const socket = new WebSocket('ws://localhost:8080');
  socket.on('open', () => console.log('loaded'));
  socket.on('message', (data) => {
    const { type, sessionId, name, snapshot } = JSON.parse(data);
    if (type === '@xstate.actor') names.set(sessionId, name);
    if (type === '@xstate.snapshot') console.log(names.get(sessionId), JSON.stringify(snapshot.value));
  });
`;

/** Saves the files in an empty folder, and installs chartmesh as the page on membership says. */
async function project(files: Readonly<Record<string, string>>) {
  const folder = emptyProject();
  rmSync(join(folder, 'package.json'));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const terminal = new Terminal(folder);
  terminal.env.PATH = `${terminal.env.PATH?.replace(':', `:${dirname(process.execPath)}:`)}`;
  const tarball = packedTarball();
  const install = blockOf('docs/cluster/membership.md', 'npm init');
  await terminal.run(install.replace(/git\+\S+/, tarball.path));
  return { terminal, folder };
}

describeUnless(problem, 'a new user of the cluster', () => {
  test('starts three nodes, and then watches them in the inspector', async () => {
    const programs = filesOf([
      blockOf('docs/cluster/membership.md', '// member.ts'),
      blockOf('docs/cluster/inspector.md', '// inspected.ts'),
    ]);
    const { terminal, folder } = await project({ ...programs, 'browser.js': BROWSER, opened: '' });
    const [install = '', serve = ''] = blockOf('docs/cluster/inspector.md', 'npm install').split(
      '\n',
    );
    await terminal.run(install);
    terminal.goOffline('10.0.0.1');

    // The last of these commands ends by SIGINT, which a shell reports as 130.
    const three = blockOf('docs/cluster/membership.md', 'node member.ts').trimEnd();
    const members = terminal.start(`${three} || [ $? = 130 ]
      until [ -e crash ]; do sleep 0.05; done
      kill -9 %1
      until [ -e end ]; do sleep 0.05; done
      kill %2
      wait`);
    await members.until(/(?:^up: [\s\S]*?){6}/m);
    terminal.interrupt('node member.ts c');
    await members.until(/(?:^down: c@127\.0\.0\.1:4003 \(graceful_shutdown\)$[\s\S]*?){2}/m);
    await terminal.run('touch crash');
    await members.until(/^down: a@127\.0\.0\.1:4001 \(connection_closed\)$/m);
    await terminal.run('touch end');
    expect(await members.exit(), members.log).toBe(0);

    terminal.env.DISPLAY = 'none';
    terminal.replace('xdg-open', 'echo "$1" > opened');
    terminal.start(serve);
    await expect
      .poll(() => readFileSync(join(folder, 'opened'), 'utf8'))
      .toBe('http://localhost:8080\n');
    // The inspector's server listens on all interfaces, and embeds another site. The manual warns
    // of both.
    expect(await terminal.fetch('http://10.0.0.1:8080')).toContain('https://stately.ai/');
    const browser = terminal.start('node browser.js');
    await browser.until(/^loaded$/m);

    terminal.start(`${blockOf('docs/cluster/inspector.md', 'node inspected.ts')}\nwait`);
    await browser.until(/ "running"$/m);
    await browser.until(/^seed:/m);
    const peerC = (state: string) =>
      new RegExp(`(?:^peer:c@127\\.0\\.0\\.1:4003 ${state}$[\\s\\S]*?){2}`, 'm');
    await browser.until(peerC('{"connected":"alive"}'));
    terminal.interrupt('node inspected.ts c');
    await browser.until(peerC('{"disconnected":"left"}'));
  });
});
