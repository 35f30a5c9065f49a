/** Backlogs of handlers that take 50 ms each: they run in slices, in order, and none is lost. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { firstValueFrom } from 'rxjs';
import { describe, expect, test } from 'vitest';
import { createMachine, fromPromise } from 'xstate';
import { Writer } from '../../src/codec/writer.ts';
import { defineKind, entities as serve } from '../../src/durable/index.ts';
import { reply, sequence } from '../../src/machine.ts';
import { DATA, writeAsk } from '../../src/wire/data.ts';
import {
  type BlockingCluster,
  blockingCluster,
  outcomeOf,
  type Receiver,
  range,
} from './blocking.ts';

const PATIENT = { timeoutMs: 60_000 };

const BACKLOGS: Record<string, (site: BlockingCluster, ids: number[]) => Promise<unknown>> = {
  async 'messages to an actor'({ actor }, ids) {
    const ref = await actor();
    for (const id of ids) ref.send({ type: 'act', id });
  },
  async 'messages of a topic'({ cluster, sim, work }, ids) {
    cluster('n2')
      .topic('rows')
      .messages$.subscribe((id) => work('n2', id));
    await sim.advance(1_000);
    for (const id of ids) cluster('n1').topic('rows').publish(id);
  },
  async 'asks to a room'({ room }, ids) {
    const ref = await room();
    for (const id of ids) void ref.ask({ type: 'work', id }, PATIENT);
  },
  async 'messages in the mailbox of a server that has awaited'({ actor, sim, work }, ids) {
    const pause = () =>
      new Promise((resolve) => sim.node('n2').clock.setTimeout(() => resolve(0), 100));
    const handleCast = (id: number) => (id < 0 ? pause() : work('n2', id));
    const ref = await actor({ init: () => 0, handleCall: () => [0, 0], handleCast });
    for (const id of [-1, ...ids]) ref.send(id as never);
  },
  async 'actions of one entity'({ entities }, ids) {
    const [ref] = await entities(1);
    for (const id of ids) ref?.send({ type: 'act', id });
  },
  async 'delays of one actor each'({ actor, work }, ids) {
    const after = (id: number) => ({ after: { 5000: { actions: () => void work('n2', id) } } });
    const states = Object.fromEntries(ids.map((id) => [`s${id}`, after(id)]));
    await actor(createMachine({ type: 'parallel', states }));
  },
};

describe.each([
  ['fast links', {}],
  ['links with a latency of 300 ms', { network: { latencyMs: { min: 300, max: 300 } } }],
])('on %s', (_, options) => {
  test.each(Object.entries(BACKLOGS))(
    '200 %s run once and in order, and never block the node for over 500 ms',
    async (_, start) => {
      const site = await blockingCluster(options);
      await start(site, range(200));
      await site.sim.advance(20_000);
      expect(site.ids()).toEqual(range(200));
      expect(site.longestBlockMs()).toBeLessThanOrEqual(500);
      expect(site.downs).toEqual([]);
    },
  );
});

test('the transitions of 100 entities never block the node for over 500 ms', async () => {
  const { entities, sim, runs, longestBlockMs } = await blockingCluster();
  for (const [id, ref] of (await entities(100)).entries()) ref.send({ type: 'work', id });
  await sim.advance(10_000);
  expect(runs).toHaveLength(100);
  expect(longestBlockMs()).toBeLessThanOrEqual(500);
});

test('`send` calls to entities do not expire behind 12 s of work of other entities', async () => {
  const { entities, sim, runs } = await blockingCluster();
  for (const [id, ref] of (await entities(60)).entries()) ref.send({ type: 'work', id, ms: 200 });
  await sim.advance(20_000);
  expect(runs).toHaveLength(60);
});

test('an entity answers an ask while 5 s of actions of other entities wait', async () => {
  const { entities, sim, runs } = await blockingCluster();
  const [asked, ...others] = await entities(101);
  for (const [id, ref] of others.entries()) ref.send({ type: 'act', id });
  await sim.advance(500);
  expect(await sim.settle(asked?.ask({ type: 'ping' }))).toBe('done');
  expect(runs.length).toBeLessThan(40);
});

test('patient asks that wait for 5 s are all answered', async () => {
  const { actor, sim } = await blockingCluster();
  const ref = await actor();
  const asks = range(100).map((id) => outcomeOf(ref.ask({ type: 'work', id }, PATIENT)));
  expect(new Set(await sim.settle(Promise.all(asks)))).toEqual(new Set(['done']));
});

test('an ask whose timeout has passed behind other messages does not run', async () => {
  const { actor, room, entities, sim, ids } = await blockingCluster();
  const [slow, table, [entity]] = [await actor(), await room(), await entities(1)];
  for (const id of range(40)) slow.send({ type: 'act', id });
  for (const ref of [slow, table, entity])
    void ref?.ask({ type: 'work', id: 'late' }, { timeoutMs: 1_000 }).catch(() => {});
  await sim.advance(5_000);
  expect(ids()).toEqual(range(40));
});

test('a node whose waiting messages exceed twice `maxDataQueueBytes` runs the oldest at once, and drops none', async () => {
  const limits = { maxDataQueueBytes: 262_144, maxMessageBytes: 65_536 };
  const nodes = [{ name: 'n1' }, { name: 'n2', config: { limits } }];
  const { actor, sim, ids, nodeOf } = await blockingCluster({ nodes });
  const ref = await actor();
  const { line } = nodeOf('n2');
  let mostBytes = 0;
  sim.clock.onEvent(() => {
    mostBytes = Math.max(mostBytes, line.bytes);
  });
  // The small messages form a backlog, behind which the node reads the large ones.
  for (const id of range(200))
    ref.send({ type: 'act', id, padding: new Uint8Array(id < 100 ? 0 : 20_000) });
  await sim.advance(15_000);
  expect(ids()).toEqual(range(200));
  expect(mostBytes).toBeGreaterThan(500_000);
  expect(mostBytes).toBeLessThanOrEqual(524_288);
});

test('a delay that has waited does not see the async context that an earlier one has entered', async () => {
  const { actor, sim } = await blockingCluster();
  const storage = new AsyncLocalStorage<string>();
  const seen: unknown[] = [];
  const actions = () => {
    seen.push(storage.getStore());
    storage.enterWith('ann');
  };
  const slow = await actor();
  const armed = createMachine({ after: { 2000: { actions }, 2001: { actions } } });
  await actor(armed, 'armed');
  for (const id of range(40)) slow.send({ type: 'act', id });
  await sim.advance(5_000);
  expect(seen).toEqual([undefined, undefined]);
});

test('an ask that has waited, and reuses the id of a pending one, closes the link', async () => {
  const { actor, sim, nodeOf, downs } = await blockingCluster();
  const slow = await actor();
  const silent = await actor(
    { init: () => 0, handleCall: () => new Promise(() => {}), handleCast: () => 0 },
    'silent',
  );
  for (const id of range(40)) slow.send({ type: 'act', id });
  await sim.advance(300);
  const node = nodeOf('n2');
  const writer = new Writer(node.foreign);
  writer.begin(0);
  writer.number(DATA.ask);
  writer.number(Reflect.get(silent, 'number'));
  writeAsk(writer, 7);
  writer.number(60_000);
  writer.payload('x');
  const record = writer.finish(0);
  const association = node.association(sim.node('n1').id);
  expect([association?.receive(record), association?.receive(record)]).toEqual([null, null]);
  expect(downs).toEqual([]);
  await sim.advance(5_000);
  expect(downs).toContain('n2');
});

describe('messages keep their place:', () => {
  const paid = { target: 'new', actions: reply(() => 'paid') };
  const order = createMachine({
    initial: 'new',
    states: {
      new: { on: { open: { target: 'open', actions: reply(() => 'open') } } },
      open: { after: { 1000: { actions: [] }, 2000: 'expired' }, on: { pay: paid } },
      expired: { on: { pay: { ...paid, actions: reply(() => 'expired') } } },
    },
  });

  test.each(['actor', 'room', 'entity'] as const)(
    'a payment that reaches the %s before its deadline wins, although it waits for 4 s of messages',
    async (type) => {
      const { actor, room, entities, sim } = await blockingCluster();
      const slow = await actor();
      const [ref] =
        type === 'entity'
          ? await entities(1, order)
          : [await { actor, room }[type](order, 'order')];
      await sim.settle(ref?.ask({ type: 'open' }));
      for (const id of range(80)) slow.send({ type: 'act', id });
      // The first delay becomes due before the payment arrives, and must not take the second along.
      await sim.advance(1_400);
      expect(await sim.settle(ref?.ask({ type: 'pay' }, PATIENT))).toBe('paid');
    },
  );

  test('a punctual payment wins although its entity waits for 4 s of other entities', async () => {
    const { entities, sim, worker } = await blockingCluster();
    const { work } = worker('n2').config.on as { work: object };
    const [ref, ...others] = await entities(81, createMachine({ ...order.config, on: { work } }));
    await sim.settle(ref?.ask({ type: 'open' }));
    for (const [id, other] of others.entries()) void other.ask({ type: 'work', id }, PATIENT);
    await sim.advance(400);
    expect(await sim.settle(ref?.ask({ type: 'pay' }, PATIENT))).toBe('paid');
  });

  test('a punctual payment wins although its entity is loaded for the deadline first', async () => {
    const { actor, entities, sim } = await blockingCluster({ config: { entityCacheBytes: 1 } });
    const machine = createMachine({
      ...order.config,
      states: { ...order.config.states, open: { after: { 600000: 'expired' }, on: { pay: paid } } },
    });
    const [slow, [ref]] = [await actor(), await entities(1, machine)];
    await sim.settle(ref?.ask({ type: 'open' }));
    await sim.advance(598_000);
    for (const id of range(120)) slow.send({ type: 'act', id });
    await sim.advance(100);
    expect(await sim.settle(ref?.ask({ type: 'pay' }, PATIENT))).toBe('paid');
  });

  test.each(['actor', 'room', 'entity'] as const)(
    'the punctual reply of the %s does not time out behind 4 s of messages to its caller',
    async (type) => {
      const { actor, room, entities, cluster, sim, work, runs } = await blockingCluster();
      const [ref] = type === 'entity' ? await entities(1) : [await { actor, room }[type]()];
      await sim.settle(ref?.ask({ type: 'ping' }));
      cluster('n1')
        .topic('rows')
        .messages$.subscribe((id) => work('n1', id));
      await sim.advance(1_000);
      for (const id of range(80)) cluster('n2').topic('rows').publish(id);
      expect(await sim.settle(ref?.ask({ type: 'ping' }, { timeoutMs: 2_000 }))).toBe('done');
      expect(runs).toHaveLength(80);
    },
  );

  test.each(['a reply', "a topic's message"])(
    '%s that a machine gets in time beats its deadline behind 4 s of messages',
    async (input) => {
      const { actor, cluster, sim } = await blockingCluster();
      const slow = await actor();
      const paid = Promise.withResolvers<void>();
      cluster('n1').actors.behaviors.register('bank', () => paid.promise);
      const bank = await sim.settle(cluster('n2').actors.spawn('bank', { on: sim.node('n1').id }));
      const payments = cluster('n2').topic('payments').messages$;
      const src = fromPromise(() =>
        input === 'a reply' ? bank.ask('charge') : firstValueFrom(payments),
      );
      const end = (name: string) => ({ on: { get: { actions: reply(() => name) } } });
      const paying = { invoke: { src, onDone: 'paid' }, after: { 3000: 'expired' } };
      const states = { paying, paid: end('paid'), expired: end('expired') };
      const ref = await actor(createMachine({ initial: 'paying', states }), 'order');
      for (const id of range(80)) slow.send({ type: 'act', id });
      await sim.advance(300);
      if (input === 'a reply') paid.resolve();
      else cluster('n1').topic('payments').publish('paid');
      await sim.advance(6_000);
      expect(await sim.settle(ref.ask({ type: 'get' }))).toBe('paid');
    },
  );

  test('a delay that waits behind 20 s of topic messages holds back no ask of another node', async () => {
    const { actor, cluster, sim, work } = await blockingCluster({ nodes: 3 });
    const on = { ping: { actions: reply(() => 'done') } };
    const tick = { after: { 1000: { target: 'tick', reenter: true } } };
    await actor(createMachine({ on, initial: 'tick', states: { tick } }), 'clock');
    cluster('n2')
      .topic('news')
      .messages$.subscribe((id) => work('n2', id));
    await sim.advance(500);
    for (const id of range(400)) cluster('n1').topic('news').publish(id);
    await sim.advance(2_000);
    const clock = cluster('n3').actors.whereis('clock') as Receiver;
    expect(await sim.settle(outcomeOf(clock.ask({ type: 'ping' })))).toBe('done');
  });

  test('a call of a service runs after the messages that were sent before it', async () => {
    const { actor, cluster, sim, runs } = await blockingCluster();
    await sim.settle(cluster('n2').actors.serve('counts', { get: () => runs.length }));
    const ref = await actor();
    for (const id of range(40)) ref.send({ type: 'act', id });
    expect(await sim.settle(cluster('n1').actors.service('counts').ask('get'))).toBe(40);
  });

  test.each([
    ['crashes', false],
    ['crashes and starts again', true],
  ])('the last messages of a peer run although it %s', async (_, returns) => {
    const { actor, sim, ids } = await blockingCluster();
    const ref = await actor();
    for (const id of range(100)) ref.send({ type: 'act', id });
    await sim.advance(500);
    sim.kill('n1');
    if (returns) sim.start('n1');
    await sim.advance(10_000);
    expect(ids()).toEqual(range(100));
    expect(sim.node('n2').cluster.getConnectedNodes()).toHaveLength(returns ? 1 : 0);
  });
});

describe('beside a burst of 20 s from one node,', () => {
  async function noisy() {
    const site = await blockingCluster({ nodes: 3 });
    const slow = await site.actor();
    const burst = async () => {
      for (const id of range(400)) slow.send({ type: 'act', id });
      await site.sim.advance(500);
    };
    return { ...site, slow, burst };
  }
  const auction = createMachine({
    initial: 'new',
    states: {
      new: { on: { open: { target: 'open', actions: reply(() => 'open') } } },
      open: { after: { 2000: 'closed' }, on: { bid: { actions: reply(() => 'accepted') } } },
      closed: { on: { bid: { actions: reply(() => 'closed') } } },
    },
  });

  test('another node gets half of the thread, however quick its messages are', async () => {
    const { actor, worker, cluster, burst, atRate } = await noisy();
    await actor(worker('n2'), 'quick');
    const quick = cluster('n3').actors.whereis('quick') as Receiver;
    await burst();
    const ask = (id: number) =>
      outcomeOf(quick.ask({ type: 'work', id, ms: 2 }, { timeoutMs: 1_500 }));
    expect(new Set(await atRate(200, 10_000, ask))).toEqual(new Set(['done']));
  });

  test('the delays of other actors, rooms and entities fire within 2 s', async () => {
    const { actor, room, entities, sim, work, runs, burst } = await noisy();
    const timed = (id: string) =>
      createMachine({
        initial: 'new',
        states: {
          new: { on: { open: { target: 'open', actions: reply(() => 'open') } } },
          open: { after: { 5000: { actions: () => void work('n2', id, 0) } } },
        },
      });
    const refs = [
      await actor(timed('actor'), 'timed'),
      await room(timed('room')),
      ...(await entities(1, timed('entity'))),
    ];
    await sim.settle(Promise.all(refs.map((ref) => ref.ask({ type: 'open' }))));
    await burst();
    await sim.advance(6_500);
    expect(
      runs
        .map(({ id }) => id)
        .filter((id) => typeof id === 'string')
        .sort(),
    ).toEqual(['actor', 'entity', 'room']);
  });

  test("a late bid of another node loses, although the deadline waits for that node's punctual bid", async () => {
    const { actor, cluster, sim, burst } = await noisy();
    const ref = await actor(auction, 'auction');
    await sim.settle(ref.ask({ type: 'open' }));
    await burst();
    const punctual = ref.ask({ type: 'bid' }, PATIENT);
    await sim.advance(3_000);
    const late = (cluster('n3').actors.whereis('auction') as Receiver).ask(
      { type: 'bid' },
      PATIENT,
    );
    expect(await sim.settle(Promise.all([punctual, late]))).toEqual(['accepted', 'closed']);
  });

  test('an ask to a third node fails as soon as that node has crashed', async () => {
    const { cluster, sim, burst, ids } = await noisy();
    cluster('n3').actors.behaviors.register('silent', () => new Promise(() => {}));
    const silent = await sim.settle(
      cluster('n2').actors.spawn('silent', { on: sim.node('n3').id }),
    );
    const asked = outcomeOf(silent.ask('x', PATIENT));
    await burst();
    sim.kill('n3');
    expect(await sim.settle(asked)).toBe('node_down maybe');
    expect(ids().length).toBeLessThan(100);
    await sim.advance(20_000);
  });
});

test('an ask that follows a post to its entity does not wait for 20 s of actions of other entities', async () => {
  const { entities, sim } = await blockingCluster();
  const [ref, ...others] = await entities(401);
  for (const [id, other] of others.entries()) other.send({ type: 'act', id });
  await sim.advance(1_000);
  ref?.send({ type: 'act', id: 'first', ms: 0 });
  await sim.advance(2_000);
  expect(await sim.settle(outcomeOf((ref as Receiver).ask({ type: 'ping' })))).toBe('done');
});

test('empty jobs that are added without waiting keep pace beside a kind with 60 s of slow actions', async () => {
  const { entities, cluster, sim, atRate } = await blockingCluster();
  const noisy = await entities(200);
  const finished: unknown[] = [];
  const machine = sequence<object>()
    .step('count', ({ key }) => finished.push(key))
    .done();
  const jobs = serve(cluster('n2'), defineKind({ name: 'jobs', machine }));
  await sim.advance(5_000);
  for (const id of range(1_200)) noisy[id % 200]?.send({ type: 'act', id });
  await atRate(5, 40_000, (id) => jobs.create(`j${id}`, {}, { wait: false }));
  expect(finished.length).toBeGreaterThan(170);
  await sim.advance(30_000);
});
