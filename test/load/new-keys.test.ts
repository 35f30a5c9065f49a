/** Messages that wait for the handlers of their keys, and then need the thread for a long time. */
import { expect, test } from 'vitest';
import { Client, keyHandler, meshTransport, Node } from '../../src/sharding/index.ts';
import { blockingCluster, range } from './blocking.ts';

async function keyedCluster({ workMs = 50, serial = false } = {}) {
  const blocking = await blockingCluster({ nodes: 3 });
  const { cluster, sim, work, ids } = blocking;
  const serve = (name: string) => {
    const handle = ({ type }: { type: string }) => void work(name, Number(type), workMs);
    const handler = keyHandler(() => handle, { serial });
    const node = new Node({ transport: meshTransport(cluster(name)), numShards: 16, handler });
    void node.run();
    return node;
  };
  const first = serve('n2');
  const client = new Client({ transport: meshTransport(cluster('n1')), numShards: 16 });
  await sim.advance(5_000);
  let sent = 0;
  const byKey = (all: unknown[]) => all.map(Number).toSorted((a, b) => (a % 10) - (b % 10));
  return {
    ...blocking,
    first,
    serve,
    async notify(count: number, forMs: number) {
      for (const id of range(count)) client.notifyKey(`k${id % 10}`, `${sent++}`, Uint8Array.of());
      await sim.advance(forMs);
    },
    expectAllInOrder: () => expect(byKey(ids())).toEqual(byKey(range(sent))),
  };
}

test.each([false, true])(
  '800 notifies to new keys run in order and in slices (serial: %s)',
  async (serial) => {
    const { notify, expectAllInOrder, longestBlockMs, downs } = await keyedCluster({ serial });
    await notify(800, 60_000);
    expectAllInOrder();
    expect(longestBlockMs('n2')).toBeLessThanOrEqual(800);
    expect(downs).toEqual([]);
  },
);

test('notifies run although they wait for a slice for longer than the timeout of a handler', async () => {
  const { notify, expectAllInOrder } = await keyedCluster({ workMs: 500 });
  await notify(100, 60_000);
  expectAllInOrder();
});

test('a `Node` that stops passes its backlog of 40 s on, and the next owner runs it in slices', async () => {
  const { first, serve, sim, notify, expectAllInOrder, longestBlockMs, downs } =
    await keyedCluster();
  await notify(10, 5_000);
  await notify(800, 500);
  serve('n3');
  await sim.advance(3_000);
  void first.stop();
  await sim.advance(3_000);
  await notify(20, 120_000);
  expectAllInOrder();
  expect(longestBlockMs('n3')).toBeLessThanOrEqual(800);
  expect(downs).toEqual([]);
});
