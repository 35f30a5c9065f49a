import { filter, firstValueFrom } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { joinAsGuest } from '../../../src/api/guest.ts';
import { entities, memoryStore } from '../../../src/durable/index.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import type { ClusterStore } from '../../../src/ports.ts';
import { A, B, C, PACE } from '../virtual-nodes.ts';
import { all, counters, D, lab, OTHER_SECRET, peers, reasons, SECRET } from './listing.fixtures.ts';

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
    const readOnly: ClusterStore = {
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
