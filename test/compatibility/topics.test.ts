/**
 * Nodes of earlier releases ignore topic messages and metadata updates (the message `about`), and
 * programs that these features could affect keep working.
 */
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import type { ClusterConfig } from '../../src/index.ts';
import { type Build, folderOf, Member } from './member.ts';
import { describeRelease, describeReleases } from './release.ts';

async function start(build: Build, config: ClusterConfig) {
  const member = await Member.start(build, { ...config, clusterSecret: 'a secret of both builds' });
  onTestFinished(() => member.kill());
  return member;
}

describeReleases('topics and changed metadata beside release', (release) => {
  test('an old node stays connected after topic messages and a metadata update, and then sees the new node leave gracefully', async () => {
    const old = await start(release, { nodeName: 'old' });
    const today = await start('today', { nodeName: 'today', seeds: [old.id] });
    await today.run(async ({ actors, cluster, until }, on) => {
      await until(cluster.connectedNodes$, ({ length }) => length === 1);
      cluster.setMetadata({ role: 'primary' });
      for (const message of ['😀'.slice(0, 1), 'x'.repeat(200_000), new Map([[1, new Date(0)]])])
        cluster.topic('news').publish(message);
      await (await actors.spawn('echo', { on })).ask(1);
      await cluster.stop();
    }, old.id);
    const closed = old.run(({ events$, until }) =>
      until(events$, ({ type }) => type === 'session.closed'),
    );
    expect(await closed).toMatchObject({ cause: 'left' });
  });
});

describeRelease('1.0.0', 'a publisher that reaches only a witness, beside release', () => {
  test.each(['witness', 'subscriber', 'publisher'])(
    'causes a gap at the subscriber when it is killed, if the %s is old',
    async (old) => {
      const join = async (nodeName: string, secrets: string[], seeds: string[]) => {
        const clusterSecret = secrets.map((letter) => letter.repeat(32));
        const config = { nodeName, clusterSecret, seeds, heartbeatIntervalMs: 1_000 };
        const member = await Member.start(nodeName === old ? '1.0.0' : 'today', config);
        onTestFinished(() => member.kill());
        return member;
      };
      const witness = await join('witness', ['s', 'p'], []);
      const subscriber = await join('subscriber', ['s'], [witness.id]);
      const gap = subscriber.run(({ cluster, until }) =>
        until(cluster.topic('news').gaps$, () => true),
      );
      const publisher = await join('publisher', ['p'], [witness.id]);
      await publisher.run(({ cluster }) => cluster.topic('news').publish('hello'));
      // Wait for heartbeats, which could wrongly show that the subscriber has met the publisher.
      await witness.run(({ cluster, until }) => {
        const later = Date.now() + 1_000;
        return until(cluster.nodes$, (nodes) => nodes.every((n) => n.lastHeartbeatAt > later));
      });
      await publisher.kill();
      expect(await gap).toBe(witness.id);
    },
  );
});

const RETRIED_SUBSCRIPTION = `
import { createSimulation } from 'chartmesh/testing';
import { retry } from 'rxjs';
import { fromTransition } from 'xstate';

const sim = createSimulation({ nodes: 2 });
sim.start();
await sim.waitForConvergence();
const [a, b] = sim.nodes.map(({ cluster }) => cluster);
b.actors.behaviors.register('value', fromTransition((value) => value, 7));
const ref = await sim.settle(a.actors.spawn('value', { on: b.getLocalNodeId() }));
sim.freeze('n2');
ref.snapshots$.pipe(retry(2)).subscribe({
  next: ({ context }) => console.log('state ' + context),
  error: ({ reason }) => console.log(reason),
});
await sim.advance(6_000);
sim.thaw();
await sim.advance(1_000);
sim.kill('n2');
await sim.advance(1_000);
`;

const STOP_BY_SIGNAL = `
import { createServer } from 'node:http';
import { createTestCluster } from 'chartmesh/testing';

const [a, b] = [createTestCluster(), createTestCluster()];
const local = { host: '127.0.0.1', port: 0, logger: false, leaveTimeoutMs: 30_000 };
await a.start({ ...local, nodeName: 'a' });
a.connectedNodes$.subscribe((nodes) => console.log('roles:' + nodes.map((n) => n.metadata.role)));
await b.start({ ...local, nodeName: 'b', metadata: { role: 'api' }, stopOnSignals: true });
await a.connect(b.getLocalNodeId());
const server = createServer((_, response) => {
  process.kill(process.pid, 'SIGTERM');
  const timer = setInterval(() => {
    if (server.listening) return;
    clearInterval(timer);
    console.log('answered while ' + b.getStatus());
    response.end();
  }, 5);
}).listen(0, '127.0.0.1', () => fetch('http://127.0.0.1:' + server.address().port));
`;

const REPEATED_SIGNAL = `
import { once } from 'node:events';
import { createServer } from 'node:http';
import { createTestCluster } from 'chartmesh/testing';

const [a, b] = [createTestCluster(), createTestCluster()];
const local = { host: '127.0.0.1', port: 0, logger: false };
await a.start({ ...local, nodeName: 'a' });
await b.start({ ...local, nodeName: 'b', stopOnSignals: true });
await b.connect(a.getLocalNodeId());
const server = createServer((_, response) => response.end());
await once(server.listen(0, '127.0.0.1'), 'listening');
await fetch('http://127.0.0.1:' + server.address().port);
b.onStatusChange((status) => status === 'stopping' && console.log(status));
// The exit code depends on whether the stop or the second signal ends the process.
process.on('exit', () => (process.exitCode = 0));
process.emit('SIGINT', 'SIGINT');
setImmediate(() => process.emit('SIGINT', 'SIGINT'));
`;

const OLD = '0.6.0';

describeRelease(OLD, 'a program of release', () => {
  test.each([
    ['gets a Ctrl-C from the terminal and from npm', REPEATED_SIGNAL, 'stopping\n'],
    ['retries a subscription to a paused node', RETRIED_SUBSCRIPTION, 'state 7\nnode_down\n'],
    [
      'lists a node that a signal stops',
      STOP_BY_SIGNAL,
      'roles:\nroles:api\nanswered while running\nroles:\n',
    ],
  ])('that %s prints the same output on today’s build', (_, program, expected) => {
    const printed = ([OLD, 'today'] as const).map((build) =>
      execFileSync(process.execPath, ['--no-warnings', '--input-type=module', '-e', program], {
        cwd: folderOf(build),
        encoding: 'utf8',
        timeout: 60_000,
      }),
    );
    expect(printed).toEqual([expected, expected]);
  });
});
