/** Runs the programs of docs/cluster/, on free ports of loopback. */
import { describe, expect, test } from 'vitest';
import { blockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { LIMITS } from '../../../src/limits.ts';
import { freePort } from '../../support/free-port.ts';
import { LocalNode } from '../../support/local-node.ts';
import type { Program } from '../../support/program.ts';
import { runFiles } from '../pages/run-program.ts';
import { replaced, sourceOf } from './load-source.ts';

const clusterSecret = 'a secret of thirty-two characters or more';
const env = { ...process.env, CHARTMESH_SECRET: clusterSecret };

/** Runs a block, with these ports in place of 4001 and 4002. */
function run(block: string, ports: readonly number[], imported: readonly string[] = []): Program {
  const main = block.replace(/\b400([12])\b/g, (_, index) => `${ports[index - 1]}`);
  return runFiles({ ...filesOf(imported), 'main.ts': main }, 'main.ts', { env });
}

async function outputOf(program: Program): Promise<string> {
  expect(await program.exit(), program.log).toBe(0);
  expect(program.stderr).toBe('');
  return program.stdout;
}

/** Starts a process for each name. The seed of each node is the one before it. */
async function startNodes(block: string, ...names: readonly string[]): Promise<Program[]> {
  const programs: Program[] = [];
  let seeds: readonly string[] = [];
  for (const name of names) {
    const port = `${await freePort()}`;
    programs.push(runFiles({ 'main.ts': block }, 'main.ts', { args: [name, port, ...seeds], env }));
    seeds = [`127.0.0.1:${port}`];
  }
  return programs;
}

describe('membership', () => {
  test('three nodes connect, and report different reasons for a graceful stop and a crash', async () => {
    const member = blockOf('docs/cluster/membership.md', '// member.ts');
    const [a, b, c] = await startNodes(member, 'a', 'b', 'c');
    if (!a || !b || !c) throw new Error('three nodes are expected');
    for (const program of [a, b, c]) await program.until(/^connected nodes: 2$/m);
    // A node is connected before its start ends, and a signal would make that start fail.
    for (const program of [a, b, c]) await program.until(/^started /m);
    await a.until(/^up: c@127\.0\.0\.1:/m);
    await b.until(/^up: c@127\.0\.0\.1:/m);

    c.child.kill('SIGINT');
    await b.until(/^down: c@127\.0\.0\.1:\d+ \(graceful_shutdown\)$/m);
    a.child.kill('SIGKILL');
    await b.until(/^down: a@127\.0\.0\.1:\d+ \(connection_closed\)$/m);
    b.child.kill('SIGTERM');
    expect([await b.exit(), await c.exit(), b.stderr, c.stderr]).toEqual([
      'SIGTERM',
      'SIGINT',
      '',
      '',
    ]);
  });

  test('a guest lists the nodes, though one of its seeds is down', async () => {
    const node = await LocalNode.start({ nodeName: 'a', clusterSecret });
    const ports = [node.cluster.getLocalNodeInfo().port, await freePort()];
    const guest = run(blockOf('docs/cluster/membership.md', '// guest.ts'), ports);
    expect(await outputOf(guest)).toBe(`${node.id}\n`);
  });
});

describe('seeds', () => {
  async function startWaiting() {
    const [nodePort, httpPort] = [await freePort(), await freePort()];
    const seed = `127.0.0.1:${nodePort}`;
    const own = {
      HOST: '127.0.0.1',
      NODE_PORT: `${nodePort}`,
      HTTP_PORT: `${httpPort}`,
      SEEDS: seed,
    };
    const files = { 'main.ts': blockOf('docs/cluster/seeds.md', '// server.ts') };
    const program = runFiles(files, 'main.ts', { env: { ...env, ...own } });
    const probe = (path: string) => fetch(`http://127.0.0.1:${httpPort}${path}`);
    const readiness = async () => (await probe('/readyz')).text();
    await expect.poll(() => readiness().catch(String)).toContain('waiting for other nodes');
    return { httpPort, probe, program, seed };
  }

  test('a node that waits for other nodes is live but not ready, and announces its HTTP port once another node has joined', async () => {
    const { httpPort, probe, seed } = await startWaiting();
    expect([(await probe('/livez')).status, (await probe('/readyz')).status]).toEqual([200, 503]);
    const { cluster } = await LocalNode.start({ nodeName: 'b', seeds: [seed], clusterSecret });
    await expect.poll(async () => (await probe('/readyz')).status).toBe(200);
    await expect
      .poll(() => cluster.getConnectedNodes().map(({ metadata }) => metadata))
      .toEqual([{ httpPort: `${httpPort}` }]);
  });

  test('SIGTERM makes a node that waits for other nodes exit with 0 and without an error', async () => {
    const { program } = await startWaiting();
    program.child.kill('SIGTERM');
    expect(await program.exit()).toBe(0);
    expect(program.stderr).not.toContain('ClusterStartError');
  });
});

test('a frozen node is suspected, reported as down, and reconnects when it resumes', async () => {
  const [a, b] = await startNodes(blockOf('docs/cluster/failures.md', '// watch.ts'), 'a', 'b');
  if (!a || !b) throw new Error('two nodes are expected');
  await a.until(/^up: b@/m);
  b.child.kill('SIGSTOP');
  await a.until(/^suspect: b@\S+\ndown: b@\S+ \(heartbeat_timeout\)$/m);
  b.child.kill('SIGCONT');
  await expect.poll(() => a.stdout).toMatch(/\(heartbeat_timeout\)\nup: b@/);
});

describe('secrets and TLS', () => {
  test('the first program of docs/cluster/tls.md joins a node that uses the same secret', async () => {
    const node = await LocalNode.start({ nodeName: 'a', clusterSecret });
    const block = blockOf('docs/cluster/tls.md', '// encrypted.ts');
    const main = replaced(
      block,
      'SEEDS, clusterSecret',
      `$&, host: '127.0.0.1', port: ${await freePort()}`,
    );
    const orders = runFiles({ 'main.ts': main }, 'main.ts', { env: { ...env, SEEDS: node.id } });
    const [, id] = await orders.until(/^started (\S+)$/m);
    await expect.poll(() => node.cluster.getConnectedNodes().map((each) => each.id)).toEqual([id]);
  });

  test('docs/cluster/tls.md says how long the previous secret stays valid', () => {
    expect(sourceOf('docs/cluster/tls.md').replace(/\s+/g, ' ')).toContain(
      `\`limits.secretGraceMs\` (${LIMITS.secretGraceMs / 60_000} minutes)`,
    );
  });
});

test.each([
  ['a remote counter', '1\n', blockOf('docs/cluster/actors.md', '// spawn.ts')],
  ['names and groups', '2\n', blockOf('docs/cluster/actors.md', '// names.ts')],
  ['a monitor', 'stopped\n', blockOf('docs/cluster/actors.md', '// monitor.ts')],
  ['keyed requests', '5\n1\n', blockOf('docs/cluster/keyed-requests.md', '// sums.ts')],
  [
    'an inspecting function',
    expect.stringMatching(/^start -> .*"binding".*"running".*"stopping".*"stopped"\n$/s),
    blockOf('docs/cluster/inspector.md', '// states.ts'),
  ],
])('the program for %s prints its result and ends', async (_, printed, block) => {
  const counter = blockOf('docs/cluster/actors.md', '// counter.ts');
  const ports = [await freePort(), await freePort()];
  expect(await outputOf(run(block, ports, [counter]))).toEqual(printed);
});
