import { describe, expect, test } from 'vitest';
import { memoryStore } from '../../../src/durable/index.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { adds, EntityNodes, list, sender } from './entity-nodes.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';
import { KEYS, KINDS, PATIENCE } from './two-stores.fixtures.ts';

describe.each([
  ['two stores', () => [new MemoryTables(), new MemoryTables()]],
  ['two pools of one store', () => new Array(2).fill(new MemoryTables())],
])('with %s in each process', (_, tablesOf) => {
  async function started() {
    const statements: string[] = [];
    const stores = tablesOf().map((tables) =>
      memoryStore({
        createTables: () => tables,
        fate: (statement) => {
          statements.push(statement);
          return { delayMs: 1, replyMs: 1 };
        },
      }),
    );
    const service = await Service.start({
      nodes: ['n1', 'n2'],
      kinds: () => KINDS.map((name, at) => ({ name, machine: counter, store: stores[at] })),
    });
    /** The longest wait of asks to all entities, which begin together. */
    const slowest = async () => {
      const { simulation } = service;
      const askedAt = simulation.clock.now();
      const asks = KINDS.flatMap((kind) =>
        KEYS.map((key) =>
          service.of<typeof counter>(kind).get(key).ask({ type: 'add', number: 1 }, PATIENCE),
        ),
      );
      await simulation.settle(Promise.all(asks));
      return simulation.clock.now() - askedAt;
    };
    return { ...service, statements, simulation: service.simulation, slowest };
  }

  test('a starting process ends none of its own leases', async () => {
    const { statements } = await started();
    expect(statements.filter((statement) => statement === 'end')).toEqual([]);
  });

  test('a stopping node hands over the shards of both kinds, and no ask waits long', async () => {
    const { simulation, slowest } = await started();
    await slowest();
    const { cluster } = simulation.node('n2');
    const stopped = cluster.stop();
    const waits: number[] = [];
    while (cluster.getStatus() === 'running') waits.push(await slowest());
    await simulation.settle(stopped);
    expect(waits.length).toBeGreaterThan(5);
    expect(Math.max(...waits)).toBeLessThan(50);
  });

  test('the entities of a killed node answer again within half a second', async () => {
    const { simulation, slowest } = await started();
    await slowest();
    simulation.kill('n2');
    expect(await slowest()).toBeLessThan(500);
  });
});

test('a node that cannot reach the store is not mistaken for one with a copy', async () => {
  const site = await EntityNodes.start(() => [{ name: 'lists', machine: list }], 2);
  site.sim.store.cut('n2');
  site.sim.cut(['n1'], ['n2']);
  await site.sim.advance(20_000);
  site.sim.heal();
  await site.sim.waitForConvergence();
  await site.sim.advance(20_000);
  expect(site.told).toEqual(['store.failed']);
});

test("messages on their way to another store are reported as waiting if their kind moves to the sender's store", async () => {
  let isRefusing = true;
  const far = memoryStore({
    fate: (statement) => (isRefusing && statement === 'unpack' ? { lost: 'refused' } : null),
  });
  const site = await EntityNodes.start((life) => {
    if (life.name === 'n1') return [{ name: 'senders', machine: sender(life, 'lists') }];
    return [{ name: 'lists', machine: list, ...(life.lives !== 2 && { store: far }) }];
  }, 2);
  await site.outcome(site.get('senders', 's').post({ type: 'tell', to: 'a', events: adds(1) }));
  await site.sim.advance(1_000);
  await site.crash('n2', 120_000);
  const told = site.told.filter((line) => line.includes('MessagesWaitError'));
  expect(new Set(told)).toEqual(
    new Set([
      'entity.troubled lists: MessagesWaitError: Messages for the kind "lists" wait in the store: they were on their way to another store, and are forwarded once a node serves the kind from that store again',
    ]),
  );
  expect(told.length).toBeLessThanOrEqual(2);
  isRefusing = false;
  await site.crash('n2', 60_000);
  expect(await site.context('lists', 'a')).toEqual({ seen: [1] });
});

describe('a kind that has moved from the store of a posting node to another store', () => {
  /**
   * n3 only posts. n2 used to serve the kind from the shared store, and now serves it from another
   * one.
   */
  async function moved() {
    const far = memoryStore();
    const site = await EntityNodes.start((life) => {
      if (life.name === 'n1') return [{ name: 'senders', machine: sender(life, 'lists') }];
      if (life.name === 'n3') return [];
      return [{ name: 'lists', machine: list, ...(life.lives > 1 && { store: far }) }];
    }, 3);
    await site.crash('n2', 10_000);
    site.sim.kill('n2');
    await site.sim.advance(2_000);
    const post = (n: number) =>
      site.get('lists', 'a', 'n3').post({ type: 'add', n }, { timeoutMs: 60_000 });
    const told = () => site.told.filter((line) => line.includes('overtake'));
    return { site, post, told };
  }

  test('gets posts in order, including those made while no node served it', async () => {
    const { site, post, told } = await moved();
    // The former store is slow to relay posts.
    site.sim.kill('n1');
    const first = post(1);
    await site.sim.advance(1_000);
    site.sim.start('n2');
    await site.sim.advance(10_000);
    await site.sim.settle(Promise.all([first, post(2)]));
    site.sim.start('n1');
    await site.sim.advance(20_000);
    expect(await site.context('lists', 'a', 'n3')).toEqual({ seen: [1, 2] });
    expect(told()).toEqual([]);
  });

  test('has its posts refused while no node serves it, instead of stored in its former store', async () => {
    const { site, post } = await moved();
    site.sim.kill('n1');
    expect(await site.outcome(post(1))).toMatchObject({ reason: 'not_served', delivered: 'no' });
  });

  test('triggers a warning on a node that has unknowingly posted to the former store', async () => {
    const { site, post, told } = await moved();
    await site.crash('n3', 5_000);
    await site.sim.settle(Promise.all([post(1), post(2)]));
    expect(told()).toEqual([]);
    site.sim.start('n2');
    await site.sim.advance(20_000);
    expect(told()).toEqual([
      'entity.troubled lists: MessagesWaitError: Messages for the kind "lists" wait in the store: this node has posted them to a store that the kind does not use. Only a node that serves some kind from that store forwards them, and later posts may overtake them',
    ]);
    expect(await site.context('lists', 'a')).toEqual({ seen: [1, 2] });
  });
});
