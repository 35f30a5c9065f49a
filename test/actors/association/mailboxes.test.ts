/** Bursts of one-way messages, which exceed the 10,000 places of a mailbox. */
import { describe, expect, test } from 'vitest';
import type { DeadLetter } from '../../../src/index.ts';
import {
  actorHandler,
  Client,
  keyHandler,
  meshTransport,
  message,
  Node,
} from '../../../src/sharding/index.ts';
import { simulated } from '../../services/simulated.ts';

const IDS = Array.from({ length: 25_000 }, (_, id) => id);

/** A cluster with an actor, which handles nothing until `open` is called. */
async function gated(kind: string, limits = {}, on = 2) {
  const world = await simulated(7, { limits });
  const handled: unknown[] = [];
  const letters: DeadLetter[] = [];
  let open = () => {};
  const gate = new Promise<void>((resolve) => {
    open = resolve;
  });
  const handle = ({ id }: { id: unknown }) => gate.then(() => handled.push(id));
  const server = { init: () => 0, handleCast: handle, handleCall: () => [handled.length, 0] };
  world.on(on).behaviors.register('rows', (kind === 'server' ? server : handle) as never);
  world.on(on).deadLetters$.subscribe((letter) => letters.push(letter));
  const nodeId = world.sim.node(`n${on}`).cluster.getLocalNodeId();
  const ref = await world.sim.settle(world.on(1).spawn('rows', { on: nodeId }));
  return { ...world, handled, letters, open, ref };
}

describe.each([
  ['server', 2],
  ['function', 2],
  ['server', 1],
])('a %s on node %i', (kind, on) => {
  test('gets a whole burst in order', async () => {
    const { handled, letters, open, ref, sim } = await gated(kind, {}, on);
    for (const id of IDS) ref.send({ id });
    await sim.advance(1_000);
    open();
    await sim.advance(1_000);
    expect([handled, letters]).toEqual([IDS, []]);
  });

  test('finishes a burst before its node stops', async () => {
    const { handled, letters, open, ref, sim } = await gated(kind, {}, on);
    for (const id of IDS) ref.send({ id });
    await sim.advance(1_000);
    const stopped = sim.node(`n${on}`).cluster.stop();
    await sim.advance(1_000);
    open();
    await sim.settle(stopped);
    expect([handled.length, letters]).toEqual([25_000, []]);
  });

  test('makes `send` throw while it is stuck, and loses no accepted message', async () => {
    const limits = { maxDataQueueBytes: 100_000 };
    const { handled, letters, open, ref, sim } = await gated(kind, limits, on);
    const refusals = new Set<unknown>();
    const accepted: number[] = [];
    for (const id of IDS.slice(0, 2_000)) {
      try {
        ref.send({ id, text: 'x'.repeat(1_000) });
        accepted.push(id);
      } catch (error) {
        refusals.add(Object(error).reason);
      }
      if (id % 20 === 0) await sim.advance(20);
    }
    expect([[...refusals], accepted.length < 500]).toEqual([['mailbox'], true]);
    open();
    await sim.advance(1_000);
    ref.send({ id: 'again' });
    await sim.advance(100);
    expect([handled, letters]).toEqual([[...accepted, 'again'], []]);
  });
});

test('the messages of a burst keep their classes while they wait', async () => {
  const { handled, open, ref, sim } = await gated('server');
  const values = [Buffer.from('a'), Uint8Array.of(1), new Map([[new Date(0), 1n]]), ref];
  const sent = IDS.map((id) => values[id % values.length]);
  for (const id of sent) ref.send({ id });
  await sim.advance(1_000);
  open();
  await sim.advance(1_000);
  const classOf = (value: unknown) => Object(value).constructor.name;
  expect(handled.map(classOf)).toEqual(sent.map(classOf));
});

test('an ask waits behind the burst that was sent before it', async () => {
  const { open, ref, sim } = await gated('server');
  for (const id of IDS) ref.send({ id });
  const count = ref.ask('count');
  await sim.advance(1_000);
  open();
  expect(await sim.settle(count)).toBe(25_000);
});

test('if an actor ends, each message that waits for it is a dead letter, and an ask fails', async () => {
  const { letters, ref, sim } = await gated('server');
  for (const id of IDS) ref.send({ id });
  const count = ref.ask('count').catch((error) => error);
  await sim.advance(100);
  await sim.settle(ref.stop());
  expect(await sim.settle(count)).toMatchObject({ reason: 'no_actor', delivered: 'no' });
  expect(letters).toHaveLength(24_999);
});

test('if the bursts of many nodes exceed a mailbox together, the rest are dead letters, with one warning', async () => {
  const { eventsOn, letters, on, ref, sim } = await gated('server', { maxDataQueueBytes: 100_000 });
  const warnings = eventsOn(2, 'warning');
  await sim.settle(on(1).register('rows', ref));
  await sim.advance(100);
  for (const sender of [1, 2, 3, 4, 5, 6, 7]) {
    for (const id of IDS.slice(0, 95))
      on(sender)
        .whereis('rows')
        ?.send({ id, text: 'x'.repeat(1_000) });
  }
  await sim.advance(1_000);
  expect(new Set(letters.map(({ reason }) => reason))).toEqual(new Set(['mailbox_full']));
  expect(warnings).toMatchObject([{ code: 'CHARTMESH_MAILBOX_FULL' }]);
});

test('a `maxMailbox` that the application has set drops the messages beyond it', async () => {
  const { letters, ref, sim } = await gated('function', { maxMailbox: 10_000 });
  for (const id of IDS) ref.send({ id });
  await sim.advance(1_000);
  expect(letters).toHaveLength(15_000);
});

test('asks that wait for a large message do not keep it out of the mailbox', async () => {
  const { on, sim } = await simulated(2);
  const waiting: ((text: string) => void)[] = [];
  on(1).behaviors.register('draft', (text: string | null) => {
    if (text === null) return new Promise((resolve) => waiting.push(resolve));
    for (const resolve of waiting) resolve('changed');
    return undefined;
  });
  const draft = await sim.settle(on(1).spawn('draft'));
  const polls = Promise.all(IDS.slice(0, 1_000).map(() => draft.ask(null)));
  await sim.advance(100);
  draft.send('x'.repeat(400_000));
  expect(new Set(await sim.settle(polls))).toEqual(new Set(['changed']));
});

describe('`notify`', () => {
  const row = message<{ id: number }>('row');

  async function notified(kind: string) {
    const { sim } = await simulated(2);
    const { clock, cluster } = sim.node('n2');
    const seen = { count: 0, open() {} };
    const gate = new Promise<void>((resolve) => {
      seen.open = resolve;
    });
    const handle = () => gate.then(() => void seen.count++);
    const server = { init: () => 0, handleCast: handle, handleCall: () => [0, 0] };
    const handler =
      kind === 'actor'
        ? actorHandler(() => server as never, { cacheSize: 1, idleMs: Infinity, clock })
        : keyHandler(() => handle, { serial: kind === 'serial key', clock });
    const node = new Node({ transport: meshTransport(cluster), numShards: 4, handler });
    node.run().catch(() => {});
    await sim.settle(node.started);
    const client = new Client({ transport: meshTransport(sim.node('n1').cluster), numShards: 4 });
    await sim.advance(1_000);
    return { client, seen, send: (id: number) => client.key('k').notify(row, { id }), sim };
  }

  test.each(['handler', 'serial key', 'actor'])('delivers a whole burst to a %s', async (kind) => {
    const { seen, send, sim } = await notified(kind);
    for (const id of IDS) send(id);
    await sim.advance(1_000);
    seen.open();
    await sim.advance(1_000);
    expect(seen.count).toBe(25_000);
  });

  test('does not use up the places of requests', async () => {
    const { client, seen, send, sim } = await notified('serial key');
    for (const id of IDS) send(id);
    await sim.advance(1_000);
    const requests = Promise.all([1, 2].map((id) => client.key('quiet').request(row, { id })));
    await sim.advance(100);
    seen.open();
    await sim.settle(requests);
    await sim.advance(1_000);
    expect(seen.count).toBe(25_002);
  });

  test('throws while 50,000 messages wait for their handler, and works again afterwards', async () => {
    const { seen, send, sim } = await notified('handler');
    for (const id of [...IDS, ...IDS, ...IDS]) send(id);
    await sim.advance(1_000);
    expect(() => send(0)).toThrow(expect.objectContaining({ name: 'ShardOverloadedError' }));
    seen.open();
    await sim.advance(1_000);
    send(0);
    await sim.advance(100);
    expect(seen.count).toBe(75_001);
  });
});
