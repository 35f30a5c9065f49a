/** Nodes of the last release and nodes of today's build form one cluster. */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { type ClusterConfig, type ClusterEvent, createGuest, type Ref } from '../../src/index.ts';
import { type Envelope, meshTransport } from '../../src/sharding/index.ts';
import { telemetry } from '../../src/telemetry/index.ts';
import { CertificateAuthority } from '../support/certificate-authority.ts';
import { freePort } from '../support/free-port.ts';
import { LocalNode } from '../support/local-node.ts';
import { Collected } from '../support/telemetry.ts';
import { type Build, Member, type StartedMember } from './member.ts';
import { describeLastRelease } from './release.ts';

/** Nodes send these message types only after messages were lost, or to split a large message. */
const RARE_MESSAGES = [
  ...['entries.anew', 'entries.end', 'keepOthers', 'resync'],
  ...['station.only', 'station.piece', 'watches.anew', 'watches.end'],
];

/** Resolves to the reason once the member knows that the node is down. */
function downAt(member: Member, nodeId: string) {
  return member.run(async ({ events$, until }, gone) => {
    const isDown = (event: ClusterEvent) => event.type === 'node.down' && event.nodeId === gone;
    const event = await until(events$, isDown);
    return 'reason' in event && event.reason;
  }, nodeId);
}

const SECRET = 'a secret that both builds share';

const started: StartedMember[] = [];
const start = async (build: Build, config: ClusterConfig) => {
  const member = await Member.start(build, config);
  started.push(member);
  return member;
};
const killAll = () => Promise.all(started.splice(0).map((member) => member.kill()));
afterAll(killAll);

describeLastRelease('clusters with nodes of release', () => {
  const orders: readonly (readonly [first: Build, second: Build])[] = [
    [LAST_RELEASE, 'today'],
    ['today', LAST_RELEASE],
  ];

  describe.each(orders)(
    'four nodes that alternate between the builds %s and %s',
    (first, second) => {
      let a: StartedMember;
      let b: StartedMember;
      let c: StartedMember;
      let d: StartedMember;
      beforeAll(async () => {
        const clusterSecret = SECRET;
        a = await start(first, { nodeName: 'a', clusterSecret });
        b = await start(second, { nodeName: 'b', clusterSecret, seeds: [a.id] });
        c = await start(first, { nodeName: 'c', clusterSecret, seeds: [b.id] });
        d = await start(second, { nodeName: 'd', clusterSecret, seeds: [c.id] });
      });
      // The heartbeats of finished clusters would take the CPU time of the later ones.
      afterAll(killAll);

      test('each node discovers all the others from a single seed', async () => {
        const names = [a, b, c, d].map((member) =>
          member.run(async ({ cluster, until }) => {
            const nodes = await until(cluster.connectedNodes$, ({ length }) => length === 3);
            return nodes.map(({ id }) => id[0]).sort();
          }),
        );
        expect(await Promise.all(names)).toEqual([
          ['b', 'c', 'd'],
          ['a', 'c', 'd'],
          ['a', 'b', 'd'],
          ['a', 'b', 'c'],
        ]);
        expect(await b.run(({ cluster }, id) => cluster.ping(id), a.id)).toBe(true);
      });

      test('a guest uses the nodes of both builds', async () => {
        const guest = await createGuest({ seeds: a.id, clusterSecret: SECRET });
        onTestFinished(() => guest.stop());
        expect(guest.getNodeIds()).toEqual([a.id, b.id, c.id, d.id].sort());
        expect(await Promise.all([guest.ping(a.id), guest.ping(b.id)])).toEqual([true, true]);
      });

      test('a node with another secret is refused', async () => {
        const stranger = await start(second, {
          nodeName: 'stranger',
          clusterSecret: 'a secret of another cluster',
        });
        const refused = stranger.run(({ cluster }, id) => cluster.connect(id), a.id);
        await expect(refused).rejects.toMatchObject({ code: 'CONNECT_FAILED', reason: 'auth' });
        await stranger.kill();
      });

      test('a function actor on the other build echoes every type of value that can be sent', async () => {
        const values = {
          ...{ text: 'Grüße', nothing: undefined, large: 2n ** 70n, not: Number.NaN },
          ...{ at: new Date(0), bytes: new Uint8Array([0, 255]), set: new Set([1]) },
          map: new Map([['key', [1.5, -1, null, true]]]),
          long: 'long '.repeat(100_000),
        };
        const answer = b.run(
          async ({ actors }, on, message) => (await actors.spawn('echo', { on })).ask(message),
          ...([a.id, values] as const),
        );
        expect(await answer).toEqual(values);
      });

      test('a string that ends in half an emoji arrives intact', async () => {
        const answer = b.run(
          async ({ actors }, on, text) => (await actors.spawn('echo', { on })).ask({ text }),
          ...([a.id, 'cut \ud83d'] as const),
        );
        expect(await answer).toEqual({ text: 'cut \ud83d' });
      });

      test('an actor on the other build reaches an entity through a reference in a message', async () => {
        await a.run(({ cluster, actors, durable }) => {
          durable.entities(cluster, { name: 'counters' });
          actors.behaviors.register('courier', ({ to }: { to: Ref }) => {
            to.send({ type: 'add', by: 1 });
            return to.ask({ type: 'add', by: 2 });
          });
        });
        const count = b.run(async ({ cluster, actors, durable, counter }, on) => {
          const input = () => ({ from: 4 });
          const kind = durable.defineKind({ name: 'counters', machine: counter, input });
          const counters = durable.entities(cluster, kind, { store: durable.memoryStore() });
          await counters.started;
          return (await actors.spawn('courier', { on })).ask({ to: counters.get('a') });
        }, a.id);
        expect(await count).toBe(7);
      });

      test('an ask that a machine on the other build has no transition for fails with `no_transition`', async () => {
        const asked = b.run(async ({ actors }, on) => {
          const ref = await actors.spawn('counter', { on, input: { from: 0 } });
          return ref.ask({ type: 'unknown' }).catch(({ reason }) => reason);
        }, a.id);
        expect(await asked).toBe('no_transition');
      });

      test('an ask rejects with the original error as its cause if the remote function actor throws', async () => {
        const asked = b.run(async ({ actors }, on) => {
          const ref = await actors.spawn('faulty', { on });
          return ref.ask('broken').catch(({ reason, delivered, cause }) => {
            return [reason, delivered, cause.name, cause.message, cause.code];
          });
        }, a.id);
        expect(await asked).toEqual(['failed', 'yes', 'RangeError', 'broken', 'E_FAULTY']);
      });

      test('a machine spawned on the other build gets its input, answers asks, publishes snapshots and reports its output', async () => {
        const counted = b.run(async ({ actors, until }, on) => {
          const ref = await actors.spawn('counter', { on, input: { from: 40 } });
          const sum = await ref.ask({ type: 'add', by: 2 });
          const before = await ref.snapshot();
          const at = (text: string) =>
            until(ref.snapshots$, (state) => JSON.stringify(state).includes(text));
          const [changed, done] = [at('49'), at('done')];
          ref.send({ type: 'add', by: 7 });
          const after = await changed;
          const down = until(actors.down$(ref), () => true);
          ref.send({ type: 'finish' });
          const { reason, output } = await down;
          const late = await ref.ask({ type: 'add', by: 1 }).catch((error) => error.reason);
          return { sum, before, after, last: await done, reason, output, late };
        }, a.id);
        expect(await counted).toEqual({
          sum: 42,
          before: { status: 'active', value: 'counting', context: { count: 42 } },
          after: { status: 'active', value: 'counting', context: { count: 49 } },
          last: { status: 'done', value: 'finished', context: { count: 49 }, output: 49 },
          ...{ reason: 'normal', output: 49, late: 'no_actor' },
        });
      });

      test('an actor whose spawn is aborted is not left running', async () => {
        const given = b.run(async ({ actors }, on) => {
          const controller = new AbortController();
          const spawned = actors.spawn('visitor', { on, signal: controller.signal });
          controller.abort();
          return spawned.catch(({ reason }) => reason);
        }, a.id);
        expect(await given).toBe('cancelled');
        const visits = () =>
          a.run(async ({ actors }) => (await actors.spawn('visits')).ask('how many?'));
        await expect.poll(visits).toEqual({ begun: 1, ended: 1 });
      });

      test('messages sent to an actor on the other build arrive in order', async () => {
        const list = b.run(async ({ actors }, on) => {
          const ref = await actors.spawn('list', { on, input: 0 });
          for (let n = 1; n < 5_000; n += 1) ref.send(n);
          return ref.ask('all');
        }, a.id);
        expect(await list).toEqual(Array.from({ length: 5_000 }, (_, n) => n));
      });

      test('the failure of an actor on the other build is reported to its monitor, and fails a linked actor', async () => {
        const told = b.run(async ({ actors, until }, on) => {
          const there = await actors.spawn('counter', { on, input: { from: 0 } });
          const here = await actors.spawn('counter', { input: { from: 0 } });
          await actors.link(there, here);
          const downs = [there, here].map((ref) => until(actors.down$(ref), () => true));
          there.send({ type: 'fail', message: 'out of order' });
          return (await Promise.all(downs)).map(({ reason, error }) => [reason, `${error}`]);
        }, a.id);
        expect(await told).toEqual([
          ['error', 'RangeError: out of order'],
          ['error', expect.stringMatching(/^LinkedActorError: .* is down \(error\)/)],
        ]);
      });

      test('monitors report a restart and a stop, and links can be undone', async () => {
        const told = b.run(async ({ actors }, on) => {
          const there = await actors.spawn('phoenix', { on, input: { from: 1 } });
          const here = await actors.spawn('phoenix', { input: { from: 1 } });
          await actors.link(there, here);
          await actors.unlink(there, here);
          const restarted = new Promise((resolve) => {
            actors.monitor(
              there,
              () => {},
              ({ error }) => resolve(`${error}`),
            );
          });
          there.send({ type: 'fail', message: 'once more' });
          const error = await restarted;
          const stopped = new Promise((resolve) => {
            actors.monitor(there, ({ reason }) => resolve(reason));
          });
          const wasThere = await there.stop();
          return [error, wasThere, await stopped, await here.ask({ type: 'add', by: 1 })];
        }, a.id);
        expect(await told).toEqual(['RangeError: once more', true, 'stopped', 2]);
      });

      test('a registered name can be looked up on the other nodes, and cannot be registered again there', async () => {
        await b.run(async ({ actors }, on) => {
          await actors.register('clerk', await actors.spawn('echo', { on }));
        }, a.id);
        const asked = [b, c, d].map((member) =>
          member.run(async ({ actors }, on) => {
            // The answer arrives after the names that the node announced before.
            await actors.whereis('any', { on });
            const again = actors.register('clerk', await actors.spawn('echo'));
            const taken = await again.catch(({ code }) => code);
            return [await actors.whereis('clerk')?.ask('hello'), taken];
          }, a.id),
        );
        expect(await Promise.all(asked)).toEqual(Array(3).fill(['hello', 'NAME_TAKEN']));
      });

      test('after a disconnect and a reconnect, a node finds a registered name again and can unregister it', async () => {
        const known = d.run(async ({ cluster, actors }, on) => {
          const parted = await cluster.disconnect(on);
          await cluster.connect(on);
          await actors.whereis('any', { on });
          const again = await actors.whereis('clerk')?.ask('hello');
          return [parted, again, await actors.unregister('clerk'), actors.whereis('clerk')];
        }, c.id);
        expect(await known).toEqual([true, 'hello', true, undefined]);
      });

      test('every node sees the group members of all four nodes, and a remote member can be removed', async () => {
        const asked = [a, b, c, d].map((member) =>
          member.run(async ({ cluster, actors, until }) => {
            const group = actors.group('lists');
            const member = await actors.spawn('list', { input: cluster.getLocalNodeId()[0] });
            await group.join(member);
            await until(group.members$, ({ length }) => length === 4);
            const answers = await Promise.all(group.members.map((ref) => ref.ask('all')));
            return answers.flat().sort().join();
          }),
        );
        expect(await Promise.all(asked)).toEqual(Array(4).fill('a,b,c,d'));
        const left = b.run(async ({ actors, until }, on) => {
          const group = actors.group('lists');
          const theirs = group.members.find(({ nodeId }) => nodeId === on);
          if (theirs) await group.leave(theirs);
          return (await until(group.members$, ({ length }) => length === 3)).length;
        }, a.id);
        expect(await left).toBe(3);
      });

      test('keyed requests reach the shards of all nodes', async () => {
        const members = [a, b, c, d];
        const started = members.map((member) =>
          member.run(async ({ cluster, sharding, serving }) => {
            const [name] = cluster.getLocalNodeId();
            const transport = sharding.meshTransport(cluster);
            const node = new sharding.Node({
              transport,
              numShards: 64,
              handler: ({ type }) => {
                if (type === 'fail') throw new RangeError('not today');
                return new TextEncoder().encode(name);
              },
            });
            serving.push(transport);
            void node.run();
            await node.started;
          }),
        );
        await Promise.all(started);
        const ask = (member: Member) =>
          member.run(async ({ cluster, sharding }) => {
            const transport = sharding.meshTransport(cluster);
            try {
              const client = new sharding.Client({ transport, numShards: 64 });
              const shards = Array.from({ length: 64 }, (_, shard) => shard);
              const bytes = await Promise.all(
                shards.map((each) => client.requestShard(each, 'who')),
              );
              const names = new Set(bytes.map((each) => new TextDecoder().decode(each)));
              const failure = await client.requestKey('key', 'fail').catch((error) => error);
              return [[...names].sort().join(), failure.code, failure.delivered];
            } finally {
              await transport.close();
            }
          });
        // Requests fail while a shard moves to another node.
        const answers = expect.poll(() => Promise.all(members.map(ask)));
        await answers.toEqual(Array(4).fill(['a,b,c,d', 'HANDLER_FAILED', 'yes']));
        await b.run(({ serving }) => serving[0]?.close());
        await answers.toEqual(Array(4).fill(['a,c,d', 'HANDLER_FAILED', 'yes']));
      });

      test('the creation time of an envelope reaches a handler on the other build', async () => {
        await a.run(async ({ cluster, sharding: { meshTransport, Node }, serving }) => {
          await serving[0]?.close();
          const handler = ({ createdAtMs }: Envelope) => Buffer.from(`${createdAtMs}`);
          const node = new Node({ transport: meshTransport(cluster), numShards: 64, handler });
          void node.run();
          await node.started;
        });
        for (const member of [c, d]) await member.run(({ serving }) => serving[0]?.close());
        const ask = () =>
          b.run(async ({ cluster, sharding }) => {
            const envelope = { shard: 1, type: 'when', createdAtMs: 4711 };
            return Buffer.from(await sharding.meshTransport(cluster).request(envelope)).toString();
          });
        await expect.poll(ask).toBe('4711');
      });

      test('a killed node is distinguished from a graceful shutdown', async () => {
        await d.kill();
        expect(await downAt(a, d.id)).toBe('connection_closed');
        await b.run(({ cluster }) => cluster.stop());
        expect(await downAt(a, b.id)).toBe('graceful_shutdown');
      });
    },
  );

  test.each(orders)(
    'a frozen node is reported down and rejoins when it resumes, with the builds %s first, then %s',
    async (first, second) => {
      const config = { heartbeatIntervalMs: 200, heartbeatMissThreshold: 15 };
      const a = await start(first, { nodeName: 'a', ...config });
      const b = await start(second, { nodeName: 'b', seeds: [a.id], ...config });
      const c = await start(second, { nodeName: 'c', seeds: [a.id], ...config });
      await c.run(async ({ cluster, actors, until }) => {
        await until(cluster.connectedNodes$, ({ length }) => length === 2);
        await actors.register('clerk', await actors.spawn('echo'));
      });
      c.freeze();
      const reasons = await Promise.all([downAt(a, c.id), downAt(b, c.id)]);
      expect(reasons).toEqual(['heartbeat_timeout', 'heartbeat_timeout']);
      c.thaw();
      const asked = a.run(async ({ cluster, actors, until }, on) => {
        await until(cluster.connectedNodes$, (nodes) => nodes.some(({ id }) => id === on));
        await actors.whereis('any', { on });
        return actors.whereis('clerk')?.ask('hello');
      }, c.id);
      expect(await asked).toBe('hello');
    },
  );

  test.each(orders)(
    'a node that advertises a wrong port emits `address.unreachable`, with the builds %s first, then %s',
    async (first, second) => {
      const a = await start(first, { nodeName: 'a', limits: { dialBackDelayMs: 1 } });
      const advertisePort = await freePort();
      const b = await start(second, { nodeName: 'b', advertisePort, seeds: [a.id] });
      const told = b.run(async ({ events$, until }) => {
        const event = await until(events$, ({ type }) => type === 'address.unreachable');
        return 'failure' in event && event.failure;
      });
      expect(await told).toBe('refused');
    },
  );

  test.each(orders)(
    'nodes connect over TLS and refuse a plaintext node, with the builds %s first, then %s',
    async (first, second) => {
      const { key, cert, ca } = new CertificateAuthority().issue('node', 'IP:127.0.0.1');
      const tls = { key, cert, ca };
      const a = await start(first, { nodeName: 'a', tls });
      const b = await start(second, { nodeName: 'b', tls, seeds: [a.id] });
      const answer = b.run(async ({ actors, cluster, until }, on) => {
        await until(cluster.connectedNodes$, ({ length }) => length === 1);
        return (await actors.spawn('echo', { on })).ask('hello');
      }, a.id);
      expect(await answer).toBe('hello');
      const plain = await start(second, { nodeName: 'plain' });
      const refused = plain.run(({ cluster }, id) => cluster.connect(id), a.id);
      await expect(refused).rejects.toMatchObject({ code: 'CONNECT_FAILED', reason: 'plaintext' });
    },
  );
});

describeLastRelease('rare messages and traces, beside release', () => {
  test('today’s build still contains the release’s names for rarely sent message types', () => {
    const dist = fileURLToPath(new URL('../../dist/', import.meta.url));
    const files = readdirSync(dist, { recursive: true, encoding: 'utf8' });
    const code = files.filter((file) => file.endsWith('.js')).map((file) => dist + file);
    const text = code.map((file) => readFileSync(file, 'utf8')).join();
    expect(RARE_MESSAGES.filter((name) => !text.includes(name))).toEqual([]);
  });

  test('traced asks and requests reach a node of the release that does not trace', async () => {
    const collected = new Collected();
    const older = await start(LAST_RELEASE, { nodeName: 'older', clusterSecret: SECRET });
    const { cluster, journal } = await LocalNode.start({
      ...{ nodeName: 'newer', clusterSecret: SECRET, seeds: [older.id] },
    });
    await journal.waitForUp(older.id, 10_000);
    onTestFinished(telemetry(cluster));
    const echo: Ref = await cluster.actors.spawn('echo', { on: older.id });
    expect(await echo.ask('hello')).toBe('hello');
    expect(collected.spans.map(({ name }) => name)).toEqual(['ask string']);

    await older.run(async ({ cluster: own, sharding: { meshTransport, Node }, serving }) => {
      const transport = meshTransport(own);
      serving.push(transport);
      const handler = ({ headers }: Envelope) => Buffer.from(Object.keys(headers).join());
      const node = new Node({ transport, numShards: 8, handler });
      void node.run();
      await node.started;
    });
    const answer = await meshTransport(cluster).request({ shard: 1, type: 'names' });
    expect(Buffer.from(answer).toString()).toBe('traceparent');
  });
});
