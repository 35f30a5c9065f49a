/** A stop knows its work only through the sources that features register. */
import { expect, test } from 'vitest';
import { ActorsOwner } from '../../../src/actors/actor-owners.ts';
import { STAGES } from '../../../src/actors/stop/work-source.ts';
import { actorHandler, Client, meshTransport, message, Node } from '../../../src/sharding/index.ts';
import { outcomeOf, services, sleep, timeOf } from '../../api/services.ts';

async function site(nodes = 1) {
  const made = await services({ nodes });
  const node = made.sim.node('n1');
  const { drain } = ActorsOwner.internals(node.cluster.actors)?.actors.node ?? {};
  return { ...made, node, drain, stop: () => timeOf(made.sim, node.cluster.stop()) };
}

test('one registration makes a stop wait for a new kind of work', async () => {
  const { drain, node, stop, warnings } = await site();
  let uploads = 2;
  drain?.add({ stage: 'work', name: 'uploads', count: () => uploads });
  void sleep(node, 3_000).then(() => {
    uploads = 0;
  });
  expect([await stop(), warnings]).toEqual([3_000, []]);
});

test.for([
  ['work', 7_000],
  ['handOver', 7_000],
  ['terminate', 8_000],
  ['replies', 8_000],
] as const)(
  'endless work of the stage %s is named and cut off after %i ms',
  async ([stage, ms]) => {
    const { drain, stop, warnings } = await site();
    let cuts = 0;
    drain?.add({ stage, name: 'uploads', count: () => 2, cutOff: () => cuts++ });
    expect([await stop(), cuts, warnings]).toEqual([
      ms,
      1,
      [
        'this node stops with unfinished work (uploads: 2). Raise `leaveTimeoutMs`, or make the work shorter',
      ],
    ]);
  },
);

test('each stage begins when the work of the one before has ended', async () => {
  const { drain, node, sim, stop } = await site();
  const since = sim.clock.now();
  const log: string[] = [];
  for (const stage of STAGES.toReversed()) {
    let endsAt = Infinity;
    const begin = () => {
      log.push(`${Math.round(sim.clock.now() - since)} ${stage}`);
      endsAt = node.clock.now() + 98;
    };
    drain?.add({ stage, begin, isAwaited: () => node.clock.now() < endsAt });
  }
  await stop();
  expect(log.join(', ')).toBe(
    '0 work, 100 handOver, 200 terminate, 300 close, 400 requests, 500 replies',
  );
});

test('a removed source is not awaited', async () => {
  const { drain, stop } = await site();
  drain?.add({ stage: 'work', name: 'uploads', count: () => 1 })();
  expect(await stop()).toBe(0);
});

test('a running call can ask a server with `terminate` until the limit', async () => {
  const { sim, node, actorsOf, stop } = await site();
  const actors = actorsOf('n1');
  const handleCall = () => ['row', 0] as const;
  actors.behaviors.register('pool', {
    init: () => 0,
    handleCall,
    handleCast: () => 0,
    terminate() {},
  });
  const pool = await sim.settle(actors.spawn('pool'));
  await sim.settle(actors.serve('shop', { buy: () => sleep(node, 6_900).then(() => pool.ask(0)) }));
  const bought = outcomeOf(actors.service('shop').ask('buy', 0, { timeoutMs: 60_000 }));
  await stop();
  expect(await bought).toBe('row');
});

test.for([
  [1_400, 8_500, true],
  [60_000, 8_500, false],
] as const)(
  'behind endless work, a `terminate` of %i ms ends the stop after %i ms',
  async (row) => {
    const { sim, node, actorsOf, stop } = await site();
    let isFlushed = false;
    const terminate = () =>
      sleep(node, row[0]).then(() => {
        isFlushed = true;
      });
    const server = { init: () => 0, handleCall: () => [0, 0] as const, handleCast: () => 0 };
    actorsOf('n1').behaviors.register('cache', { ...server, terminate });
    await sim.settle(actorsOf('n1').spawn('cache'));
    node.cluster.waitUntil(new Promise(() => {}));
    expect([row[0], await stop(), isFlushed]).toEqual(row);
  },
);

/** Spawns a server, and resolves to its reference. */
function spawnServer(
  { sim, actorsOf }: Awaited<ReturnType<typeof site>>,
  name: string,
  parts: object,
) {
  const server = { init: () => 0, handleCall: () => ['row', 0] as const, handleCast: () => 0 };
  actorsOf('n1').behaviors.register(name, { ...server, ...parts });
  return sim.settle(actorsOf('n1').spawn(name));
}

test('what a late `terminate` sends to a local actor is still handled', async () => {
  const made = await site();
  let saved = 0;
  const handleCast = () => sleep(made.node, 200).then(() => ++saved);
  const writer = await spawnServer(made, 'writer', { handleCast });
  await spawnServer(made, 'buffer', { terminate: () => writer.send('rows') });
  made.node.cluster.waitUntil(new Promise(() => {}));
  await made.stop();
  expect(saved).toBe(1);
});

test.for(['server', 'function'])(
  'beside a %s that always has a message, a `terminate` of 2.5 s finishes',
  async (kind) => {
    const made = await site();
    const { sim, node, actorsOf } = made;
    const tick = () => {
      void sleep(node, 50).then(() => node.status === 'running' && ticker.send('tick'));
      return sleep(node, 50 + Number(kind === 'function'));
    };
    actorsOf('n1').behaviors.register('function', tick);
    const ticker = await (kind === 'server'
      ? spawnServer(made, 'server', { handleCast: tick })
      : sim.settle(actorsOf('n1').spawn('function')));
    let isFlushed = false;
    const flush = () => {
      isFlushed = true;
    };
    await spawnServer(made, 'cache', { terminate: () => sleep(node, 2_500).then(flush) });
    ticker.send('tick');
    ticker.send('tick');
    await made.stop();
    expect(isFlushed).toBe(true);
  },
);

test.for(['server', 'function'])(
  'a long handler of a %s can ask a server with `terminate` until the limit',
  async (kind) => {
    const made = await site();
    const { sim, node, actorsOf } = made;
    const pool = await spawnServer(made, 'pool', { terminate() {} });
    const rows: unknown[] = [];
    const handle = (ms: number) =>
      sleep(node, ms).then(async () => rows.push(await outcomeOf(pool.ask(0))));
    actorsOf('n1').behaviors.register('function', handle);
    const ref = await (kind === 'server'
      ? spawnServer(made, 'server', { handleCast: handle })
      : sim.settle(actorsOf('n1').spawn('function')));
    ref.send(6_900);
    // A later message that ends sooner must not be taken for the first.
    if (kind === 'function') void sleep(node, 6_000).then(() => ref.send(10));
    await made.stop();
    expect(rows).toEqual(kind === 'server' ? ['row'] : ['row', 'row']);
  },
);

test('a server whose mailbox outlasts the limit still has time for its `terminate`', async () => {
  const made = await site();
  const flushed: number[] = [];
  const ref = await spawnServer(made, 'audit', {
    handleCast: (_: unknown, count: number) => sleep(made.node, 100).then(() => count + 1),
    terminate: (_: unknown, count: number) => sleep(made.node, 400).then(() => flushed.push(count)),
  });
  for (let left = 120; left > 0; left -= 1) ref.send('row');
  await made.stop();
  expect([flushed, made.warnings]).toEqual([
    [80],
    [expect.stringContaining('(handlers of sent messages: 40)')],
  ]);
});

test.for([
  ['another node are', 'n2', [expect.stringContaining('was due are dead letters: 1.')]],
  ['its own node are not', 'n1', []],
] as const)(
  'messages to a terminating server from %s counted in a warning',
  async ([, from, warnings]) => {
    const made = await site(2);
    const ref = await spawnServer(made, 'audit', { terminate: () => sleep(made.node, 100) });
    await made.sim.settle(made.actorsOf('n1').register('audit', ref));
    await made.sim.advance(50);
    void sleep(made.node, 50).then(() => made.actorsOf(from).whereis('audit')?.send('row'));
    await made.stop();
    expect(made.warnings).toEqual(warnings);
  },
);

test('an ask that begins to wait for a singleton during a stop causes no warning', async () => {
  const { sim, node, actorsOf, stop, warnings } = await site();
  actorsOf('n1').behaviors.register('desk', () => 'open');
  const desk = await sim.settle(actorsOf('n1').singleton('desk', { minNodes: 2 }));
  node.cluster.waitUntil(sleep(node, 300));
  const asked = sleep(node, 100).then(() => outcomeOf(desk.ask(0)));
  await stop();
  expect([await sim.settle(asked), warnings]).toEqual(['node_down, no', []]);
});

/** Serves keys on the node with this behavior, and returns a function that notifies one key. */
async function serveKeys({ sim, node }: Awaited<ReturnType<typeof site>>, behavior: never) {
  const transport = meshTransport(node.cluster);
  const handler = actorHandler(() => behavior, { cacheSize: 9, clock: node.clock, onError() {} });
  const shards = new Node({ transport, numShards: 1, handler });
  shards.run().catch(() => {});
  await sim.settle(shards.started);
  const client = new Client({ transport, numShards: 1 });
  const notify = async (count: number) => {
    for (let left = count; left > 0; left -= 1) client.key('a').notify(message('add'), {});
    await sim.advance(2_500);
  };
  return { notify, shards };
}

test('the accepted messages of a key can still ask a server with `terminate`', async () => {
  const made = await site();
  const { sim, node, actorsOf, stop } = made;
  let saved = 0;
  const handleCall = () => [++saved, 0] as const;
  const pool = { init: () => 0, handleCall, handleCast: () => 0, terminate() {} };
  actorsOf('n1').behaviors.register('pool', pool);
  const ref = await sim.settle(actorsOf('n1').spawn('pool'));
  const handleCast = () => sleep(node, 100).then(() => ref.ask(0));
  const { notify } = await serveKeys(made, { init: () => 0, handleCall, handleCast } as never);
  await notify(60);
  await stop();
  expect(saved).toBe(60);
});

test('a stop waits for a key that still closes after its shard was released long before', async () => {
  const made = await site();
  const { sim, node, stop, warnings } = made;
  let saved = 0;
  const handleCast = () => sleep(node, 100).then(() => ++saved);
  const server = { init: () => 0, handleCall: () => [0, 0], handleCast };
  const { notify, shards } = await serveKeys(made, server as never);
  await notify(150);
  void shards.stop();
  await sim.advance(8_000);
  await stop();
  expect([saved, warnings]).toEqual([150, []]);
});
