import { describe, expect, test } from 'vitest';
import {
  ClusterNotStartedError,
  createCluster,
  NameError,
  NotSerializableError,
} from '../../src/index.ts';
import type { SimulationOptions } from '../../src/testing/index.ts';
import { services } from './services.ts';
import { A, virtualWorld } from './virtual-nodes.ts';

const SMALL_QUEUE = { limits: { maxDataQueueBytes: 100_000, maxMessageBytes: 50_000 } };

/** Nodes that log the messages and gaps of the topic `news`. */
async function subscribed(options: SimulationOptions = {}) {
  const logs: Record<string, unknown[]> = {};
  const warnings: string[] = [];
  const { sim } = await services({
    nodes: 2,
    ...options,
    onStart: ({ name, cluster }) => {
      const log: unknown[] = [];
      logs[name] = log;
      const { messages$, gaps$ } = cluster.topic('news');
      // The query throws unless the node is running.
      messages$.subscribe((message) => cluster.getLocalNodeId() && log.push(message));
      gaps$.subscribe((id) => cluster.getLocalNodeId() && log.push(`gap of ${id.slice(0, 2)}`));
      cluster.events$.subscribe((event) => {
        if (event.type === 'warning' && event.code === 'CHARTMESH_TOPIC_OVERFLOW')
          warnings.push(event.message);
      });
    },
  });
  const publish = (message: unknown) => sim.node('n1').cluster.topic('news').publish(message);
  return { sim, logs, warnings, publish };
}

describe('a message that is published to a topic', () => {
  test('reaches every node as a copy, in order, and only in its topic', async () => {
    const { sim, logs, publish } = await subscribed();
    const changed = { at: new Date(5) };
    publish(changed);
    changed.at = new Date(6);
    sim.node('n1').cluster.topic('other').publish('other');
    publish(undefined);
    expect(logs).toEqual({ n1: [], n2: [] });
    sim.run(10);
    const all = [{ at: new Date(5) }, undefined];
    expect(logs).toEqual({ n1: all, n2: all });
  });

  test('still reaches a subscriber after another has unsubscribed', async () => {
    const { sim, logs, publish } = await subscribed();
    sim.node('n2').cluster.topic('news').messages$.subscribe().unsubscribe();
    publish(1);
    sim.run(10);
    expect(logs.n2).toEqual([1]);
  });

  test('may have as many values and levels as a message to an actor', async () => {
    const { sim, logs, publish } = await subscribed();
    const values = [new Array(65_000).fill(0), JSON.parse('['.repeat(62) + ']'.repeat(62))];
    for (const value of values) publish(value);
    sim.run(100);
    expect(JSON.stringify(logs.n2)).toBe(JSON.stringify(values));
  });

  test.each([
    [{ items: [{ save() {} }] }, 'items[0].save'],
    ['x'.repeat(1_048_576), ''],
  ])('that cannot be sent throws, reaches nobody and causes no gap: %#', async (value, path) => {
    const { sim, logs, publish } = await subscribed();
    expect(() => publish(value)).toThrow(NotSerializableError);
    expect(() => publish(value)).toThrow(expect.objectContaining({ path }));
    publish('next');
    sim.stop('n1');
    sim.run(100);
    expect(logs.n2).toEqual(['next']);
  });

  test('is refused if one of its getters calls `publish` during serialization', async () => {
    const { publish } = await subscribed();
    const message = Object.defineProperty({}, 'a', { enumerable: true, get: () => publish(1) });
    expect(() => publish(message)).toThrow('must not send messages itself');
  });

  test('is refused before the node has started, and once its status is `stopping`', async () => {
    expect(() => createCluster().topic('news').publish(1)).toThrow(ClusterNotStartedError);
    const { sim, publish } = await subscribed();
    sim.stop('n1');
    expect(sim.node('n1').status).toBe('stopping');
    expect(() => publish(1)).toThrow(ClusterNotStartedError);
  });

  test('is buffered on a node that is still starting, up to 1,000 messages, and the excess is reported as a gap', async () => {
    const { sim, logs, publish } = await subscribed();
    sim.kill('n2');
    sim.node('n1').cluster.events$.subscribe(({ type }) => {
      if (type === 'node.up') for (let number = 1; number <= 1_005; number += 1) publish(number);
    });
    sim.start('n2');
    await sim.advance(1_000);
    expect(logs.n2?.slice(998)).toEqual([999, 1_000, 'gap of n1']);
  });
});

test.each(['', 'x'.repeat(256), 7, undefined])(
  '`topic` throws NameError for an invalid topic name (case %#)',
  (name) => {
    expect(() => createCluster().topic(name as string)).toThrow(NameError);
  },
);

test('`topic` throws on a guest', () => {
  const { cluster } = virtualWorld().node(A, { isGuest: true });
  expect(() => cluster.topic('news')).toThrow('a guest cannot use topics');
});

describe("a report of lost messages on a topic's `gaps$`", () => {
  test('follows an outage that drops messages without a nodeDown', async () => {
    const { sim, logs, publish } = await subscribed();
    sim.node('n2').cluster.onNodeDown(() => logs.n2?.push('down'));
    sim.cut('n1', 'n2');
    publish('lost');
    sim.run(8_000);
    sim.heal();
    sim.run(30_000);
    publish('next');
    sim.run(10);
    expect(logs.n2).toEqual(['gap of n1', 'next']);
  });

  test('is emitted when a node crashes, and again when it has restarted', async () => {
    const { sim, logs } = await subscribed();
    sim.kill('n1');
    sim.run(100);
    expect(logs.n2).toEqual(['gap of n1']);
    sim.start('n1');
    sim.run(10_000);
    expect(logs.n2).toEqual(['gap of n1', 'gap of n1']);
  });

  test('is emitted only on the restarted node after a graceful restart', async () => {
    const { sim, logs, publish } = await subscribed();
    sim.node('n2').cluster.topic('news').publish('last');
    sim.run(1);
    sim.stop('n2');
    sim.run(100);
    expect(logs.n2).toEqual(['last']);
    sim.start('n2');
    sim.run(1_000);
    publish('next');
    sim.run(10);
    expect(logs).toEqual({ n1: ['last', 'next'], n2: ['last', 'gap of n2', 'gap of n1', 'next'] });
  });

  test('replaces the messages that are dropped for a slow node, while other nodes get all messages', async () => {
    const { sim, logs, warnings, publish } = await subscribed({ nodes: 3, config: SMALL_QUEUE });
    sim.freeze('n2');
    for (let sent = 0; sent < 100; sent += 1) {
      publish('x'.repeat(40_000));
      sim.run(20);
    }
    sim.thaw();
    sim.run(1_000);
    expect([logs.n3?.length, logs.n2?.at(-1)]).toEqual([100, 'gap of n1']);
    expect(logs.n2?.length).toBeLessThan(50);
    expect(warnings).toEqual([expect.stringContaining('dropped for n2@10.0.0.2:4369')]);
  });

  test('is not starved by a publisher that keeps the outbox full', async () => {
    const { sim, logs, publish } = await subscribed({ config: SMALL_QUEUE });
    for (let sent = 0; sent < 10; sent += 1) publish('x'.repeat(40_000));
    sim.run(25);
    publish('next');
    sim.run(10);
    expect(logs.n2?.slice(-2)).toEqual(['gap of n1', 'next']);
  });

  test('is still emitted if the publisher stops before it could report its dropped messages', async () => {
    const { sim, logs, publish } = await subscribed({ config: SMALL_QUEUE });
    for (let sent = 0; sent < 10; sent += 1) publish('x'.repeat(40_000));
    sim.stop('n1');
    sim.run(1_000);
    expect(logs.n2?.at(-1)).toBe('gap of n1');
  });
});
