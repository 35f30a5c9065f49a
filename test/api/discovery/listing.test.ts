import { filter, firstValueFrom } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import type { StoreClusterConfig } from '../../../src/api/config/config.ts';
import { joinAsGuest } from '../../../src/api/guest.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import type { MemoryStoreOptions } from '../../../src/durable/store/memory/memory-store.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { reply } from '../../../src/machine.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';
import type { ClusterPorts } from '../../../src/testing/index.ts';
import { A, B, C, PACE, type VirtualNode, virtualWorld } from '../virtual-nodes.ts';

const D = '10.0.0.4';
const SECRET = 'the secret of the shop';
const OTHER_SECRET = 'the secret of another shop';
const KEYS = Array.from({ length: 12 }, (_, at) => `k-${at}`);

const machine = setup({}).createMachine({
  context: { count: 0 },
  on: {
    add: {
      actions: [
        assign({ count: ({ context }) => context.count + 1 }),
        reply(({ context }) => context.count),
      ],
    },
  },
});
const counters = defineKind({ name: 'counters', machine, input: () => undefined });

type Options = Partial<StoreClusterConfig>;

/** Simulated hosts on a virtual clock, which share one store. */
function lab(seed = 1, storeOptions: MemoryStoreOptions = {}) {
  const world = virtualWorld(seed, { min: 1, max: 5 });
  const away = { isStore: false };
  const store = memoryStore({
    clock: world.clock,
    fate: () => (away.isStore ? { lost: 'refused' } : null),
    ...storeOptions,
  });
  let made = 0;
  const pass = async (ms: number) => {
    for (let left = ms; left > 0; left -= 20) {
      world.clock.advance(20);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const settle = async <T>(promise: Promise<T>): Promise<T> => {
    let isOver = false;
    void Promise.allSettled([promise]).then(() => (isOver = true));
    for (let steps = 0; !isOver && steps < 1_000; steps += 1) await pass(20);
    return isOver ? promise : Promise.reject(new Error('still pending after 20 virtual seconds'));
  };
  const create = (address: string, ports: Partial<ClusterPorts> = {}) => {
    const said: string[] = [];
    made += 1;
    const warn = (message: string, code: string) => void said.push(`${code} ${message}`);
    const random = seededRandom(seed).fork(`${made}`);
    const clock = world.clock.node(0);
    const network = world.network.host(address, clock);
    const { cluster } = world.node(address, { warn, random, clock, network, ...ports });
    const kill = () => {
      clock.stop();
      world.network.kill(network);
    };
    return { cluster, clock, said, kill };
  };
  const start = async (address: string, options: Options = {}) => {
    const node = create(address);
    const config = { store, host: address, clusterSecret: SECRET, ...PACE, ...options };
    await settle(node.cluster.start(config));
    return node;
  };
  const addAll = (node: Pick<VirtualNode, 'cluster'>) => {
    const kind = entities(node.cluster, counters);
    return settle(Promise.all(KEYS.map((key) => kind.get(key).ask({ type: 'add' }))));
  };
  const listed = async () => {
    const session = await store.open('default', world.clock);
    return settle(session.nodes());
  };
  return { world, store, away, pass, settle, create, start, addAll, listed };
}

const reasons = (...nodes: readonly Pick<VirtualNode, 'cluster'>[]) =>
  nodes.map(({ cluster }) => cluster.ready().reason);
const peers = (...nodes: readonly Pick<VirtualNode, 'cluster'>[]) =>
  nodes.map(({ cluster }) => cluster.getConnectedNodeCount());
const all = (count: number) => KEYS.map(() => count);

describe('nodes that discover each other through a shared store', () => {
  test('are connected when start resolves, and take the first free ports', async () => {
    const { start } = lab();
    const nodes = [await start(A), await start(A), await start(B)];
    expect(nodes.map(({ cluster }) => cluster.getLocalNodeId())).toEqual([
      'node@10.0.0.1:4369',
      'node@10.0.0.1:4370',
      'node@10.0.0.2:4369',
    ]);
    expect(nodes[2]?.cluster.getConnectedNodeCount()).toBe(2);
    expect(reasons(...nodes)).toEqual([null, null, null]);
  });

  test('fail with `port_in_use` instead of trying the next port, if `port` is set', async () => {
    const { start } = lab();
    await start(A);
    await expect(start(A, { port: 4369 })).rejects.toMatchObject({ reason: 'port_in_use' });
  });

  test.each([1, 2, 3, 4])(
    'form one cluster after a simultaneous start (seed %d)',
    { tags: 'slow' },
    async (seed) => {
      const random = seededRandom(seed);
      const fate = () => ({ delayMs: random.float() * 80, replyMs: random.float() * 80 });
      const { store, create, settle, pass } = lab(seed, { fate });
      const hosts = [A, A, A, B, B, C];
      const nodes = hosts.map((host) => create(host));
      const config = { store, clusterSecret: SECRET };
      await settle(
        Promise.all(nodes.map(({ cluster }, at) => cluster.start({ ...config, host: hosts[at] }))),
      );
      await pass(100);
      expect(peers(...nodes)).toEqual([5, 5, 5, 5, 5, 5]);
      expect(reasons(...nodes)).toEqual([null, null, null, null, null, null]);
      expect(nodes.flatMap(({ said }) => said)).toEqual([]);
    },
  );

  test('answer asks from a node that serves no kind and from a guest, which keeps working after all nodes were replaced', {
    tags: 'slow',
  }, async () => {
    const { store, create, start, settle, pass, addAll, listed } = lab();
    const first = await start(A);
    await addAll(first);
    const asker = await start(B);
    const ask = ({ cluster }: Pick<VirtualNode, 'cluster'>) =>
      settle(entities(cluster, { name: 'counters' }).get('k-0').ask({ type: 'add' }));
    expect(await ask(asker)).toBe(2);
    const guest = create(D, { isGuest: true });
    await settle(joinAsGuest(guest.cluster, { store, clusterSecret: SECRET, ...PACE }));
    expect(await ask(guest)).toBe(3);
    expect(await listed()).toHaveLength(2);
    await settle(Promise.all([first.cluster.stop(), asker.cluster.stop()]));
    entities((await start(C)).cluster, counters);
    await pass(2_000);
    expect(await ask(guest)).toBe(4);
  });

  test('accept posts that were made before their start', async () => {
    const { store, create, settle } = lab();
    const { cluster } = create(A);
    const counter = entities(cluster, counters).get('k');
    const stop = new AbortController();
    const posts = [{}, { timeoutMs: 40 }, { signal: stop.signal }, {}].map((options) =>
      counter.post({ type: 'add' }, options).catch(({ reason }) => reason),
    );
    stop.abort();
    expect(await settle(Promise.all(posts.slice(1, 3)))).toEqual(['stopped', 'cancelled']);
    await settle(cluster.start({ store, host: A, clusterSecret: SECRET }));
    await settle(Promise.all(posts));
    await settle(
      firstValueFrom(counter.snapshots$.pipe(filter(({ context }) => context.count === 2))),
    );
  });

  test.each(['stopped', 'killed'])(
    'let a guest post after the last node was %s',
    { tags: 'slow' },
    async (end) => {
      const { store, create, start, settle, pass, addAll } = lab();
      const first = await start(A);
      await addAll(first);
      if (end === 'killed') first.kill();
      else await settle(first.cluster.stop());
      const guest = create(D, { isGuest: true });
      await settle(joinAsGuest(guest.cluster, { store, clusterSecret: SECRET, ...PACE }));
      const counter = entities(guest.cluster, { name: 'counters' }).get('k-0');
      await settle(counter.post({ type: 'add' }));
      await expect(settle(counter.ask({ type: 'add' }, { timeoutMs: 100 }))).rejects.toMatchObject({
        reason: 'not_served',
        cause: { message: expect.stringContaining('it lists no running node') },
      });
      entities((await start(B)).cluster, counters);
      await pass(6_000);
      expect(await settle(counter.ask({ type: 'add' }))).toBe(3);
    },
  );

  test.each(['is killed', 'cannot reply'])(
    'store each post of a connected guest once if its node %s',
    { tags: 'slow' },
    async (fault) => {
      const { world, store, create, start, settle, pass, addAll } = lab();
      const first = await start(A);
      await addAll(first);
      const guest = create(D, { isGuest: true });
      await settle(joinAsGuest(guest.cluster, { store, clusterSecret: SECRET, ...PACE }));
      const counter = entities(guest.cluster, { name: 'counters' }).get('k-0');
      expect(await settle(counter.ask({ type: 'add' }))).toBe(2);
      if (fault === 'is killed') first.kill();
      else world.network.cutOneWay(A, D);
      await settle(Promise.all(Array.from({ length: 20 }, () => counter.post({ type: 'add' }))));
      const next = await start(B);
      entities(next.cluster, counters);
      await pass(6_000);
      const served = entities(next.cluster, { name: 'counters' }).get('k-0');
      expect(await settle(served.ask({ type: 'add' }))).toBe(23);
    },
  );

  test('accept a guest as soon as the replacement of a killed node has started', async () => {
    const { store, create, start, settle } = lab();
    (await start(A)).kill();
    await start(B);
    const guest = create(D, { isGuest: true });
    await settle(joinAsGuest(guest.cluster, { store, clusterSecret: SECRET, ...PACE }));
    expect(peers(guest)).toEqual([1]);
  });

  test('refuse a guest with a wrong cluster name, whose posts would never run', async () => {
    const { store, create, start, settle, addAll } = lab();
    await addAll(await start(A));
    const config = { store, clusterSecret: SECRET, clusterName: 'shpo' };
    await expect(settle(joinAsGuest(create(D, { isGuest: true }).cluster, config))).rejects.toThrow(
      'it lists no running node of the cluster "shpo"',
    );
  });

  test('give a guest a specific error when none of them runs, or when its secret is wrong', async () => {
    const { store, create, start, settle } = lab();
    const join = (clusterSecret: string, mayBeAlone = true) =>
      settle(
        joinAsGuest(create(D, { isGuest: true }).cluster, { store, clusterSecret }, { mayBeAlone }),
      );
    await expect(join(SECRET, false)).rejects.toThrow(
      'Could not connect to the nodes of the memory store (refused): it lists no running node of the cluster "default"',
    );
    await start(A);
    await expect(join(OTHER_SECRET)).rejects.toMatchObject({
      reason: 'auth',
      target: 'node@10.0.0.1:4369',
    });
  });

  test('also connect to a node without a store, if one of them has it as a seed', async () => {
    const { create, start, settle, pass } = lab();
    const old = create(A);
    await settle(old.cluster.start({ nodeName: 'old', host: A, clusterSecret: SECRET }));
    const nodes = [old, await start(B, { seeds: `${A}:4369` }), await start(C)];
    await pass(3_000);
    expect(peers(...nodes)).toEqual([2, 2, 2]);
  });

  test('leave no row in the store and no timer after `stop`, even if it is called during `start`', async () => {
    const { store, create, start, settle, pass, listed } = lab();
    const [a, b] = [await start(A), create(B)];
    const started = b.cluster.start({ store, host: B, clusterSecret: SECRET });
    const outcome = expect(started).rejects.toMatchObject({ reason: 'stopped' });
    await settle(Promise.all([a.cluster.stop(), b.cluster.stop()]));
    await outcome;
    expect(await listed()).toEqual([]);
    await pass(100);
    expect([a.clock.pending, b.clock.pending]).toEqual([0, 0]);
  });
});

describe('a node that cannot connect to the other live nodes of its store', () => {
  test('warns with the cause, takes no shard, and is not ready, while the other node stays ready', {
    tags: 'slow',
  }, async () => {
    const { start, pass, addAll } = lab();
    const a = await start(A);
    entities(a.cluster, counters);
    await pass(1_000);
    const wrong = await start(B, { clusterSecret: OTHER_SECRET });
    expect(reasons(a, wrong)).toEqual([null, 'alone']);
    await expect(addAll(wrong)).rejects.toMatchObject({
      delivered: 'no',
      cause: { message: expect.stringContaining('no link to node@10.0.0.1:4369') },
    });
    await pass(10_000);
    expect(await addAll(a)).toEqual(all(1));
    expect(reasons(a, wrong)).toEqual([null, 'alone']);
    expect(a.said).toEqual([]);
    expect(wrong.said).toEqual([
      expect.stringMatching(
        /^CHARTMESH_APART this node \(node@10.0.0.2:4369\) is not ready, and serves no entities: it has no link to node@10.0.0.1:4369, which lives on the same memory store \(auth: .*need the same clusterSecret\.$/,
      ),
    ]);
    wrong.cluster.setSecrets(SECRET);
    await pass(20_000);
    expect(reasons(a, wrong)).toEqual([null, null]);
    expect(await addAll(wrong)).toEqual(all(2));
  });

  test('is isolated if it serves no kind, even if it is older and in the majority', async () => {
    const { world, store, create, start, settle, pass, addAll } = lab();
    const askers = [await start(A), await start(B)];
    for (const other of [A, B]) world.network.cut(C, other);
    const server = create(C);
    entities(server.cluster, counters);
    await settle(server.cluster.start({ store, host: C, clusterSecret: SECRET, ...PACE }));
    await pass(8_000);
    expect(reasons(server, ...askers)).toEqual([null, 'alone', 'alone']);
    expect([await addAll(server), server.said]).toEqual([all(1), []]);
  });

  test('does not isolate an established cluster, even if its side is the majority or has the oldest node', {
    tags: 'slow',
  }, async () => {
    const { start, settle, pass } = lab();
    const a = await start(A);
    const wrong = { clusterSecret: OTHER_SECRET };
    const others = [await start(B, wrong), await start(C, wrong)];
    const successor = await start(D);
    await pass(1_000);
    await settle(a.cluster.stop());
    await pass(10_000);
    expect(reasons(successor, ...others)).toEqual([null, 'alone', 'alone']);
    successor.kill();
    await pass(6_000);
    expect(reasons(...others)).toEqual([null, null]);
  });

  test('stays isolated when the oldest node dies', async () => {
    const { start, pass, listed } = lab();
    const a = await start(A);
    const b = await start(B);
    const wrong = await start(C, { clusterSecret: OTHER_SECRET });
    await pass(2_000);
    a.kill();
    for (let step = 0; step < 40; step += 1) {
      await pass(200);
      expect(reasons(b, wrong)).toEqual([null, 'alone']);
      const yielding = (await listed()).filter(({ yields }) => yields);
      expect(yielding.map(({ id }) => id)).toEqual(['node@10.0.0.3:4369']);
    }
  });

  test('does not disturb the lease or the entities of a live node with the same id', async () => {
    const { store, create, start, settle, pass, addAll } = lab();
    const a = await start(A);
    await addAll(a);
    const lives = async () => {
      const session = await store.open('default', a.clock);
      return (await settle(session.renew(1))).lives.map(({ life }) => life);
    };
    const before = await lives();
    const twin = create(B);
    entities(twin.cluster, counters);
    await settle(twin.cluster.start({ store, host: B, advertiseHost: A, clusterSecret: SECRET }));
    await pass(10_000);
    expect(reasons(a, twin)).toEqual([null, 'alone']);
    expect(twin.said).toEqual([expect.stringContaining('another process has the id of this node')]);
    expect(await lives()).toEqual(before);
    expect(await addAll(a)).toEqual(all(2));
  });

  test('leaves its entities to the larger side of a partition, though it is the oldest', {
    tags: 'slow',
  }, async () => {
    const { world, start, pass, addAll } = lab();
    const [a, b, c] = [await start(A), await start(B), await start(C)];
    for (const node of [a, b, c]) await addAll(node);
    for (const other of [B, C]) world.network.cut(A, other);
    for (let second = 0; second < 15; second += 1) {
      await pass(1_000);
      expect(reasons(b, c)).toEqual([null, null]);
    }
    expect(reasons(a)).toEqual(['alone']);
    expect(a.said).toEqual([
      expect.stringContaining('Open the ports of the nodes in the firewalls'),
    ]);
    expect(await addAll(b)).toEqual(all(4));
    world.network.restore();
    await pass(15_000);
    expect(reasons(a, b, c)).toEqual([null, null, null]);
    expect(await addAll(a)).toEqual(all(5));
  });

  test('is isolated in exactly one of the two halves, when a partition splits the cluster evenly', {
    tags: 'slow',
  }, async () => {
    const { world, start, pass } = lab();
    const nodes = [await start(A), await start(B), await start(C), await start(D)];
    await pass(2_000);
    for (const one of [A, C]) for (const other of [B, D]) world.network.cut(one, other);
    await pass(15_000);
    expect(reasons(...nodes)).toEqual([null, 'alone', null, 'alone']);
  });

  test('stays isolated when it is the first to reach the store again', async () => {
    const away = new Set<unknown>();
    const { start, pass } = lab(1, {
      fate: (_statement, _cluster, clock) => (away.has(clock) ? { lost: 'refused' } : null),
    });
    const a = await start(A);
    const wrong = await start(B, { clusterSecret: OTHER_SECRET });
    away.add(a.clock).add(wrong.clock);
    await pass(6_000);
    away.delete(wrong.clock);
    await pass(2_000);
    expect(reasons(wrong)).toEqual(['alone']);
    away.clear();
    await pass(6_000);
    expect([reasons(wrong), wrong.said.length]).toEqual([['alone'], 1]);
  });
});

describe('the discovery row that a killed node leaves in the store', () => {
  test('delays the next `start` by at most about two seconds, and causes no warning', async () => {
    const { world, start } = lab();
    (await start(A)).kill();
    const killedAtMs = world.clock.now();
    const next = await start(A);
    expect(world.clock.now() - killedAtMs).toBeLessThan(2_400);
    expect([reasons(next), next.said]).toEqual([[null], []]);
  });

  test.each([SECRET, OTHER_SECRET])(
    'does not connect nodes to another application that has reused its id (%s)',
    async (clusterSecret) => {
      const { world, start, pass } = lab();
      const [a, b] = [await start(A), await start(B)];
      a.kill();
      const store = memoryStore({ clock: world.clock });
      const stranger = await start(A, { store, clusterSecret });
      expect(stranger.cluster.getLocalNodeId()).toBe('node@10.0.0.1:4369');
      const c = await start(C);
      await pass(20_000);
      expect(peers(stranger, b, c)).toEqual([0, 1, 1]);
      expect(reasons(stranger, b, c)).toEqual([null, null, null]);
      expect([...stranger.said, ...b.said, ...c.said]).toEqual([]);
    },
  );
});

describe('while the store that is used for discovery is unavailable', () => {
  test('start rejects, and may be called again at once', async () => {
    const { store, away, create, settle } = lab();
    const { cluster } = create(A);
    const config = { store, host: A, clusterSecret: SECRET };
    away.isStore = true;
    await expect(settle(cluster.start(config))).rejects.toMatchObject({
      code: 'CLUSTER_START_FAILED',
      reason: 'store',
      cause: { code: 'STORE_FAILED', reason: 'unreachable' },
    });
    away.isStore = false;
    await settle(cluster.start(config));
    expect(cluster.ready().isReady).toBe(true);
  });

  test('start rejects when the store only lets the node read', async () => {
    const { store, start } = lab();
    const readOnly: EntityStore = {
      name: 'memory',
      open: async (cluster, clock) =>
        Object.assign(await store.open(cluster, clock), {
          enlist: () => Promise.reject(new StoreError('memory', 'permission', 'undone')),
        }),
    };
    await expect(start(A, { store: readOnly })).rejects.toThrow(
      /could not start \(store\): The memory store does not permit the statement/,
    );
    expect((await start(A)).cluster.getLocalNodeId()).toBe('node@10.0.0.1:4369');
  });

  test('running nodes stay ready, detect a partition, reconnect and stop', async () => {
    const { world, away, start, settle, pass } = lab();
    const [a, b] = [await start(A), await start(B)];
    away.isStore = true;
    await pass(12_000);
    world.network.cut(A, B);
    await pass(8_000);
    expect([peers(a, b), reasons(a, b)]).toEqual([
      [0, 0],
      [null, null],
    ]);
    world.network.restore();
    await pass(10_000);
    expect(peers(a, b)).toEqual([1, 1]);
    expect(a.said).toEqual([expect.stringMatching(/^CHARTMESH_NOT_LISTED .* cannot be reached/)]);
    await settle(a.cluster.stop());
  });
});

test('two unconnected nodes that pass the same store only to `entities` report that they have no connection, and how to fix it', {
  tags: 'slow',
}, async () => {
  const { store, create, settle, pass } = lab();
  const [a, b] = [create(A), create(B)];
  for (const [{ cluster }, host] of [[a, A] as const, [b, B] as const]) {
    await settle(cluster.start({ nodeName: 'n', host, clusterSecret: SECRET }));
    await settle(entities(cluster, { name: 'counters', machine, store }).started);
  }
  const ask = () => settle(entities(b.cluster, { name: 'counters' }).get('k').ask({ type: 'add' }));
  await expect(ask()).rejects.toMatchObject({
    cause: {
      message:
        'n@10.0.0.1:4369 has the entity, and this node has no connection to it: start both with common `seeds`, or with Cluster.start({ store })',
    },
  });
  expect(b.said).toEqual([
    expect.stringMatching(
      /^CHARTMESH_NO_LINK this node \(n@10.0.0.2:4369\) has no link to n@10.0.0.1:4369, .*Cluster.start\({ store }\)/,
    ),
  ]);
  expect(reasons(a, b)).toEqual([null, 'entities']);
  await settle(b.cluster.connect(`${A}:4369`));
  await pass(2_000);
  expect([reasons(a, b), await ask()]).toEqual([[null, null], 1]);
});
