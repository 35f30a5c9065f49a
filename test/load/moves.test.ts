/** Rooms, singletons and shards move between nodes whose threads have a backlog. */
import { expect, test } from 'vitest';
import { assign, createMachine, fromCallback } from 'xstate';
import { reply } from '../../src/machine.ts';
import { rooms } from '../../src/rooms/index.ts';
import {
  actorHandler,
  Client,
  keyHandler,
  meshTransport,
  message,
  Node,
} from '../../src/sharding/index.ts';
import {
  type BlockingCluster,
  blockingCluster,
  outcomeOf,
  type Receiver,
  range,
} from './blocking.ts';

const PATIENT = { timeoutMs: 120_000 };
const KEYS = range(20).map((key) => `t-${key}`);

function counter({ work }: BlockingCluster, node: string) {
  return createMachine({
    context: { count: 0, padding: '' },
    on: {
      add: {
        actions: [
          assign({
            count: ({ context }) => context.count + 1,
            padding: ({ event }) => 'x'.repeat(event.bytes ?? 0),
          }),
          reply(({ context }) => context.count),
        ],
      },
      work: { actions: [({ event }) => void work(node, event.id), reply(() => 'done')] },
    },
  });
}

/** `n2` runs all rooms and the singleton, and `n3` has yet to call `serve`. */
async function game() {
  const site = await blockingCluster({ nodes: 3 });
  const { cluster, sim, events, work } = site;
  const serve = async (node: string, forMs = 5_000) => {
    const machine = counter(site, node);
    rooms(cluster(node), { name: 'tables', machine });
    cluster(node).actors.behaviors.register('lobby', machine);
    void cluster(node).actors.singleton('lobby', { minNodes: 1, handOver: true });
    if (forMs > 0) await sim.advance(forMs);
  };
  await serve('n2');
  const tables = rooms<ReturnType<typeof counter>>(cluster('n1'), { name: 'tables' });
  await sim.settle(Promise.all(KEYS.map((key) => tables.create(key))));
  const add = () => {
    const refs = [...KEYS.map((key) => tables.get(key)), cluster('n1').actors.whereis('lobby')];
    const asks = refs.map((ref) => outcomeOf((ref as Receiver).ask({ type: 'add' }, PATIENT)));
    return sim.settle(Promise.all(asks));
  };
  /** Gives the node 50 ms of work for each message. The other worker's moves share their link. */
  const flood = async (node: string, count: number) => {
    const topic = `flood-${node}`;
    cluster(node)
      .topic(topic)
      .messages$.subscribe(() => work(node, 'flood'));
    await sim.advance(100);
    for (const id of range(count))
      cluster(node === 'n2' ? 'n3' : 'n2')
        .topic(topic)
        .publish(id);
    await sim.advance(500);
  };
  const warnings = () =>
    events.flatMap((event) =>
      event.type === 'warning' && event.code !== 'CHARTMESH_NODE_OVERLOADED' ? event.message : [],
    );
  return { ...site, serve, tables, add, flood, warnings };
}

test.each([1, 150])(
  'rooms and a singleton move to a node with a backlog of 40 s, on links of %i ms',
  async (ms) => {
    const { cluster, sim, serve, add, flood, warnings } = await game();
    sim.degrade({ latencyMs: { min: ms, max: ms } });
    await serve('n3');
    await add();
    await flood('n3', 800);
    await sim.settle(cluster('n2').stop());
    await sim.advance(45_000);
    expect(await add()).toEqual(Array(21).fill('2'));
    expect(warnings()).toEqual([]);
  },
);

test('states of 1.2 MB move to a node with a backlog of 40 s', async () => {
  const { cluster, sim, serve, tables, flood, warnings } = await game();
  await serve('n3');
  const add = (bytes: number) =>
    sim.settle(
      Promise.all(
        KEYS.slice(0, 6).map((key) => tables.get(key).ask({ type: 'add', bytes }, PATIENT)),
      ),
    );
  await add(1_200_000);
  await flood('n3', 800);
  await sim.settle(cluster('n2').stop());
  await sim.advance(45_000);
  expect(warnings().filter((text) => !text.includes('holds about'))).toEqual([]);
  expect(await add(0)).toEqual([2, 2, 2, 2, 2, 2]);
});

test('a node with a backlog of 40 s gives its rooms to a new node, which waits for them', async () => {
  const { serve, add, flood, warnings } = await game();
  await add();
  await flood('n2', 800);
  await serve('n3', 45_000);
  expect(await add()).toEqual(Array(21).fill('2'));
  expect(warnings()).toEqual([]);
});

test.each(['stops', 'meets a new node'])(
  'a punctual bid that waits for 7 s on a node that %s beats its deadline',
  async (change) => {
    const { cluster, sim, actor } = await blockingCluster({ nodes: 3 });
    const machine = createMachine({
      initial: 'open',
      states: {
        open: {
          after: { 4000: 'closed' },
          on: { bid: { target: 'closed', actions: reply(() => 'accepted') } },
        },
        closed: { on: { bid: { actions: reply(() => 'too late') } } },
      },
    });
    const serve = (node: string) => rooms(cluster(node), { name: 'auctions', machine });
    const slow = await actor();
    serve('n2');
    if (change === 'stops') serve('n3');
    await sim.advance(5_000);
    const auctions = rooms<typeof machine>(cluster('n1'), { name: 'auctions' });
    await sim.settle(Promise.all(KEYS.map((key) => auctions.create(key))));
    for (const id of range(140)) slow.send({ type: 'act', id });
    const bids = KEYS.map((key) => auctions.get(key).ask({ type: 'bid' }));
    await sim.advance(700);
    if (change === 'stops') void cluster('n2').stop();
    else serve('n3');
    expect(await sim.settle(Promise.all(bids))).toEqual(Array(20).fill('accepted'));
  },
);

test('a deploy at three times the capacity keeps all rooms and the singleton, and blocks no node for long', async () => {
  const { cluster, sim, serve, tables, add, atRate, warnings, longestBlockMs } = await game();
  await add();
  const ask = (id: number) => outcomeOf(tables.get(`t-${id % 20}`).ask({ type: 'work', id }));
  let stopped: Promise<void> | undefined;
  await atRate(60, 30_000, (id) => {
    if (id === 480) void serve('n3', 0);
    if (id === 540) stopped = cluster('n2').stop();
    return ask(id);
  });
  await sim.settle(Promise.resolve(stopped));
  expect(await add()).toEqual(Array(21).fill('2'));
  expect(warnings()).toEqual([]);
  expect(longestBlockMs('n3')).toBeLessThanOrEqual(800);
});

test('the asks that have waited for their shard run in slices', async () => {
  const { cluster, sim, serve, tables, longestBlockMs } = await game();
  await serve('n3');
  // The caller learns of the move at once, but the states reach their next node 3 s later.
  sim.degrade({ latencyMs: { min: 1_000, max: 1_000 } }, 'n2', 'n3');
  const stopped = cluster('n2').stop();
  await sim.advance(1_500);
  const asks = range(100).map((id) =>
    outcomeOf(tables.get('t-5').ask({ type: 'work', id }, PATIENT)),
  );
  await sim.settle(stopped);
  expect(new Set(await sim.settle(Promise.all(asks)))).toEqual(new Set(['done']));
  expect(longestBlockMs('n3')).toBeLessThanOrEqual(550);
});

test.each([
  ['continues', 20],
  ['has stopped', 0],
])(
  'a node joins during a backlog of notifies whose sender %s, and all run in order',
  async (_, later) => {
    const { cluster, sim, work, runs } = await blockingCluster({ nodes: 3 });
    const note = message<{ id: number }, void>('note');
    const serve = (name: string) => {
      const handler = actorHandler(
        () =>
          ({ id }: { id: number }) =>
            void work(name, id),
        { cacheSize: 10 },
      );
      void new Node({ transport: meshTransport(cluster(name)), numShards: 16, handler }).run();
    };
    serve('n2');
    const client = new Client({ transport: meshTransport(cluster('n1')), numShards: 16 });
    await sim.advance(5_000);
    const notify = (id: number) => client.key(`k${id % 10}`).notify(note, { id });
    for (const id of range(10)) notify(id);
    await sim.advance(1_000);
    for (const id of range(290)) notify(10 + id);
    await sim.advance(500);
    if (later === 0) await sim.settle(cluster('n1').stop());
    serve('n3');
    await sim.advance(3_000);
    for (const id of range(later)) notify(300 + id);
    await sim.advance(40_000);
    expect(runs.some(({ node }) => node === 'n3')).toBe(later > 0);
    const byKey = runs.map(({ id }) => Number(id)).toSorted((a, b) => (a % 10) - (b % 10));
    expect(byKey).toEqual(range(300 + later).toSorted((a, b) => (a % 10) - (b % 10)));
  },
);

test.each([
  ['n2', 'n3'],
  ['n3', 'n2'],
])(
  'a key that saves its count when it closes loses nothing if %s has a backlog, and %s joins',
  async (old, fresh) => {
    const { cluster, sim, work, ids } = await blockingCluster({ nodes: 3 });
    const saved = new Map<string, number>();
    const serve = (name: string) => {
      const behaviorOf = (key: string) => {
        const seen = Array.from({ length: saved.get(key) ?? 0 });
        return createMachine({
          invoke: { src: fromCallback(() => () => saved.set(key, seen.length)) },
          on: { note: { actions: ({ event }) => seen.push(work(name, event.id)) } },
        });
      };
      const handler = actorHandler(behaviorOf, { cacheSize: 10 });
      void new Node({ transport: meshTransport(cluster(name)), numShards: 16, handler }).run();
    };
    serve(old);
    const client = new Client({ transport: meshTransport(cluster('n1')), numShards: 16 });
    const notify = async (from: number, count: number, forMs: number) => {
      for (const id of range(count))
        client.key(`k${id % 10}`).notify(message<{ id: number }, void>('note'), { id: from + id });
      await sim.advance(forMs);
    };
    await sim.advance(5_000);
    await notify(0, 10, 1_000);
    await notify(10, 800, 500);
    serve(fresh);
    await sim.advance(3_000);
    await notify(810, 20, 60_000);
    await sim.settle(Promise.all([cluster(old).stop(), cluster(fresh).stop()]));
    expect([...saved.values()]).toEqual(Array(10).fill(83));
    const byKey = (all: unknown[]) => all.map(Number).toSorted((a, b) => (a % 10) - (b % 10));
    expect(byKey(ids())).toEqual(byKey(range(830)));
  },
);

test.each([
  ['n2', 'n3'],
  ['n3', 'n2'],
])(
  'while %s keeps its shards from %s, it answers their requests, and the next handlers wait for its `close`',
  async (old, fresh) => {
    const { cluster, sim, work, atRate } = await blockingCluster({ nodes: 4 });
    const saved = new Map<string, number>();
    const handlerOf = (key: string) => {
      const counter = { count: saved.get(key) ?? 0 };
      const handle = () => Uint8Array.of(++counter.count);
      const close = async () => {
        await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 500));
        saved.set(key, counter.count);
      };
      return { handle, close };
    };
    const serve = (name: string) =>
      void new Node({
        transport: meshTransport(cluster(name)),
        numShards: 16,
        handler: keyHandler(handlerOf),
      }).run();
    serve(old);
    const client = new Client({ transport: meshTransport(cluster('n1')), numShards: 16 });
    cluster(old)
      .topic('flood')
      .messages$.subscribe(() => work(old, 'flood'));
    await sim.advance(5_000);
    await atRate(20, 20_000, (id) => {
      if (id === 20) for (const each of range(300)) cluster('n4').topic('flood').publish(each);
      if (id === 40) serve(fresh);
      return client.requestKey(`k${id % 10}`, 'add', Uint8Array.of());
    });
    await sim.settle(Promise.all([cluster(old).stop(), cluster(fresh).stop()]));
    expect([...saved.values()]).toEqual(Array(10).fill(40));
  },
);

test('links that are replaced during a backlog report no overtaking message as lost', async () => {
  const secrets = [
    'the first secret of the cluster',
    'its second secret',
    'and then its third one',
  ];
  const config = { clusterSecret: secrets.slice(0, 1), limits: { secretGraceMs: 300 } };
  const { actor, cluster, sim, events } = await blockingCluster({ config });
  const ref = await actor();
  const replaceLink = async (count: number) => {
    for (const node of ['n1', 'n2']) cluster(node).setSecrets(secrets.slice(0, count).toReversed());
    await sim.advance(8_000);
  };
  for (const id of range(400)) ref.send({ type: 'act', id });
  await replaceLink(2);
  cluster('n1').actors.behaviors.register('idle', () => {});
  const idle = await sim.settle(cluster('n1').actors.spawn('idle'));
  await sim.settle(cluster('n1').actors.register('idle', idle));
  await sim.advance(20_000);
  await replaceLink(3);
  const opened = events.filter(({ type, on }) => type === 'session.opened' && on === 'n2');
  expect(opened).toHaveLength(2);
  expect(events.filter(({ type }) => type === 'letter.dead')).toEqual([]);
});
