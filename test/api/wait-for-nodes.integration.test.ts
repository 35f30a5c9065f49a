import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../src/durable/index.ts';
import type { ClusterConfig } from '../../src/index.ts';
import { cron } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import { meshTransport, Node } from '../../src/sharding/index.ts';
import { createSimulation, type SimulationOptions } from '../../src/testing/index.ts';

const clusterSecret = 'the secret of these simulated nodes';

/** The nodes a, b and c, whose only seed is a. */
function simulation(config: Partial<ClusterConfig>, options: SimulationOptions = {}) {
  const warnings: string[] = [];
  const sim = createSimulation({
    nodes: ['a', 'b', 'c'].map((name) => ({ name, seeds: ['a'] })),
    config: { clusterSecret, ...config },
    ports: ({ name }) => ({ warn: (message, code) => warnings.push(`${name} ${code} ${message}`) }),
    ...options,
  });
  const codes = () => warnings.map((line) => line.split(' ', 2).join(' '));
  return { sim, warnings, codes };
}

describe('a node that has fewer peers than `waitForNodes` requires', () => {
  test('is starting and not ready, and runs once enough nodes are connected', async () => {
    const { sim } = simulation({ waitForNodes: 3 });
    sim.start(['a', 'b']);
    await sim.advance(120_000);
    const { cluster } = sim.node('b');
    expect(cluster.actor.getSnapshot().value).toEqual({ starting: 'gathering' });
    expect(cluster.getStatus()).toBe('starting');
    expect(cluster.ready()).toEqual({
      isReady: false,
      reason: 'starting',
      detail: 'the node is waiting for other nodes: it has 2 of the 3 that waitForNodes requires',
    });
    sim.start('c');
    await sim.advance(2_000);
    expect(sim.nodes.map(({ status }) => status)).toEqual(['running', 'running', 'running']);
    sim.kill(['a', 'c']);
    await sim.advance(60_000);
    expect(cluster.ready().isReady).toBe(true);
  });

  test('warns once after ten seconds, and names each seed with its failure', async () => {
    const nodes = [{ name: 'a', seeds: ['a', 'b', 'c'] }, { name: 'b' }, { name: 'c' }];
    const { sim, warnings } = simulation({ waitForNodes: 3 }, { nodes });
    sim.start('a');
    await sim.advance(9_900);
    expect(warnings).toEqual([]);
    await sim.advance(30_000);
    expect(warnings).toEqual([
      'a CHARTMESH_WAITING_FOR_NODES this node has not started, because it is waiting for 2 more nodes (waitForNodes: 3). ' +
        'It cannot reach these seeds: 10.0.0.2:4369 (unreachable), 10.0.0.3:4369 (unreachable). ' +
        'Start more nodes, check their seeds and secrets, or lower `waitForNodes`',
    ]);
  });

  test('rejects the waiting calls of rooms, singletons and shard servers when it is stopped, and starts none of them', async () => {
    const { sim } = simulation({ waitForNodes: 3 });
    sim.start(['a', 'b']);
    await sim.advance(1_000);
    const { cluster, clock } = sim.node('a');
    const started: string[] = [];
    const machine = (name: string) => createMachine({ entry: () => void started.push(name) });
    cluster.actors.behaviors.register('leader', machine('singleton'));
    const transport = meshTransport(cluster);
    const calls = Promise.allSettled([
      rooms(cluster, { name: 'chats', machine: machine('room') }).create('lobby'),
      cluster.actors.singleton('leader', { handOver: false }),
      new Node({ transport, numShards: 4, handler: ({ data }) => data, clock }).run(),
    ]);
    await sim.advance(1_000);
    await sim.settle(cluster.stop());
    const outcomes = await sim.settle(calls);
    expect(outcomes.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    expect(started).toEqual([]);
  });

  test.for([{ numShards: 4 }, { shards: [0, 1], drainTimeoutMs: 50 }])(
    'lets a shard server (`Node`) with %o stop before the wait has ended',
    async (shards) => {
      const { sim } = simulation({ waitForNodes: 2 });
      sim.start('a');
      await sim.advance(1_000);
      const { cluster, clock } = sim.node('a');
      const transport = meshTransport(cluster);
      const node = new Node({ transport, ...shards, handler: ({ data }) => data, clock });
      void node.run();
      await sim.advance(1_000);
      void node.stop();
      await sim.advance(200);
      expect(node.status).toBe('stopped');
    },
  );

  test('holds its calls to entities until the wait ends, or until they time out', async () => {
    const { sim } = simulation({ waitForNodes: 2 });
    sim.start('a');
    const states = { open: { on: { pay: 'paid' } }, paid: {} };
    const machine = createMachine({ initial: 'open', states });
    const carts = entities(sim.node('a').cluster, defineKind({ name: 'carts', machine }));
    const created = carts.create('c1');
    carts.get('c1').send({ type: 'pay' });
    await expect(
      sim.settle(carts.create('c2', undefined, { timeoutMs: 500 })),
    ).rejects.toMatchObject({
      reason: 'not_served',
      cause: { message: expect.stringContaining('waitForNodes') },
    });
    sim.start('b');
    await sim.settle(created);
    await sim.advance(1_000);
    expect(await sim.settle(carts.get('c1').snapshot())).toMatchObject({ value: 'paid' });
  });

  test('runs no cron schedule until enough nodes are connected', async () => {
    const runs: number[] = [];
    const machine = createMachine({ entry: () => void runs.push(1) });
    const kind = defineKind({ name: 'reports', machine, schedule: cron('* * * * *', 'UTC') });
    const { sim } = simulation(
      { waitForNodes: 2 },
      { onStart: ({ cluster }) => void entities(cluster, kind) },
    );
    sim.start('a');
    await sim.advance(180_000);
    expect(runs).toEqual([]);
    sim.start('b');
    await sim.advance(70_000);
    expect(runs.length).toBeGreaterThan(0);
  });

  test('does not report the nodes that came and went during the wait', async () => {
    const { sim } = simulation({ waitForNodes: 3 });
    sim.start('a');
    const seen: string[] = [];
    sim.node('a').cluster.nodeUp$.subscribe(({ name }) => seen.push(`up ${name}`));
    sim.node('a').cluster.nodeDown$.subscribe(({ nodeId }) => seen.push(`down ${nodeId}`));
    for (const name of ['b', 'b', 'c']) {
      sim.kill('b');
      sim.start(name);
      await sim.advance(2_000);
    }
    sim.start('b');
    await sim.advance(2_000);
    expect(seen).toEqual(['up c', 'up b']);
  });
});

describe('the only seed of a cluster', () => {
  const wrong = { config: { clusterSecret: 'a secret that the others do not have' } };

  test('warns once if its secret is wrong', async () => {
    const { sim, codes } = simulation({});
    sim.start('a', wrong);
    sim.start(['b', 'c']);
    await sim.advance(30_000);
    expect(codes().sort()).toEqual([
      'a CHARTMESH_SECRET_MISMATCH',
      'b CHARTMESH_REFUSED',
      'c CHARTMESH_REFUSED',
    ]);
  });

  test("does not warn about a joining node's wrong secret once another node has connected successfully", async () => {
    const { sim, codes } = simulation({});
    sim.start(['a', 'b']);
    await sim.advance(2_000);
    sim.start('c', wrong);
    await sim.advance(30_000);
    expect(codes()).toEqual(['c CHARTMESH_REFUSED']);
  });
});

describe('a node that stops without ever having connected to another', () => {
  test.for([
    ['warns if it has published', 'b', 1, ['b CHARTMESH_ALONE']],
    ['does not warn if it has not published', 'b', 0, []],
    ['does not warn if it is its own only seed', 'a', 1, []],
  ] as const)(
    'may have published topic messages to nobody, so it %s',
    async ([, name, messages, expected]) => {
      const { sim, codes } = simulation({});
      sim.start(name);
      await sim.advance(100);
      const { cluster } = sim.node(name);
      if (messages > 0) cluster.topic('prices').publish('tea');
      await sim.settle(cluster.stop());
      expect(codes()).toEqual(expected);
    },
  );
});
