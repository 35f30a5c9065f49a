import { expect, test } from 'vitest';
import { assign, sendTo, setup } from 'xstate';
import { EntityRef } from '../../../src/actors/refs/entity-ref.ts';
import { reply } from '../../../src/actors/refs/reply.ts';
import { entities } from '../../../src/durable/index.ts';
import { add, counters, failure, IDLE_MS } from './entities.fixtures.ts';
import { counter, type Parcel, senderMachine } from './machines.ts';
import { ASKER, Service } from './service.ts';

test('an event with `once` runs once, also after a sleep, and another one with its id is refused', async () => {
  const service = await Service.start({ kinds: counters });
  const { simulation } = service;
  const order = service.of<typeof counter>('counters').get('a');
  const pay = () => simulation.settle(order.ask(add(1), { once: 'payment' }));
  expect([await pay(), await pay()]).toEqual([1, 1]);
  await simulation.advance(5 * IDLE_MS);
  expect(await pay()).toBe(1);
  const other = await simulation.settle(failure(order.ask(add(2), { once: 'payment' })));
  expect(other).toMatchObject({ reason: 'once_conflict', delivered: 'no' });
  expect(await simulation.settle(order.snapshot())).toMatchObject({ context: { numbers: [1] } });
});

test('the first event of a sleeping entity costs one read and one write, also with `once`', async () => {
  const statements: string[] = [];
  const fate = (statement: string) => {
    if (statement === 'read' || statement === 'write') statements.push(statement);
    return null;
  };
  const service = await Service.start({ kinds: counters, fate });
  const { simulation } = service;
  const order = service.of<typeof counter>('counters').get('a');
  await simulation.settle(order.ask(add(1)));
  for (const options of [{}, { once: 'payment' }]) {
    await simulation.advance(5 * IDLE_MS);
    statements.length = 0;
    await simulation.settle(order.ask(add(1), options));
    expect(statements).toEqual(['read', 'write']);
  }
});

test('a reply that cannot be stored fails again when its event is retried', async () => {
  const machine = setup({ types: {} as { events: { readonly type: 'ask' } } }).createMachine({
    on: { ask: { actions: reply(() => () => {}) } },
  });
  const service = await Service.start({ kinds: () => [{ name: 'desks', machine }] });
  const desk = service.of<typeof machine>('desks').get('a');
  for (let repeated = 0; repeated < 3; repeated += 1) {
    const error = await service.simulation.settle(
      failure(desk.ask({ type: 'ask' }, { once: 'x' })),
    );
    expect(error).toMatchObject({
      ...{ reason: 'not_storable', delivered: 'yes' },
      cause: { message: 'The state cannot be stored: value is a function' },
    });
  }
});

test('an event with `once` waits for an unavailable store, without querying it constantly', async () => {
  let refusals = 0;
  let isAway = false;
  const fate = (statement: string) => {
    if (!isAway || statement !== 'read' || refusals === 100) return null;
    refusals += 1;
    return { lost: 'refused' } as const;
  };
  const service = await Service.start({ kinds: counters, fate });
  const { simulation } = service;
  const order = service.of<typeof counter>('counters').get('a');
  expect(await simulation.settle(order.ask(add(1)))).toBe(1);
  isAway = true;
  const waiting = order.ask(add(2), { once: 'payment' });
  await simulation.advance(1_000);
  expect(refusals).toBeGreaterThan(2);
  expect(refusals).toBeLessThan(20);
  isAway = false;
  expect(await simulation.settle(waiting)).toBe(2);
});

test("an event without a transition fails with `no_transition` and `delivered: 'no'`", async () => {
  const service = await Service.start({ kinds: () => [{ name: 'senders', machine: lamp }] });
  const ref = service.of<typeof lamp>('senders').get('a');
  const error = await service.simulation.settle(failure(ref.ask({ type: 'off' })));
  expect(error).toMatchObject({ reason: 'no_transition', delivered: 'no', retryable: true });
});

const lamp = setup({
  types: {} as { events: { readonly type: 'on' } | { readonly type: 'off' } },
}).createMachine({
  initial: 'dark',
  states: { dark: { on: { on: 'lit' } }, lit: { type: 'final' } },
  output: 'burnt out',
});

test('an entity whose own work throws halts, is reported once, and resumes after `retry`', async () => {
  let isRepaired = false;
  const machine = setup({
    types: {} as { events: { readonly type: 'work' } },
    actions: {
      work: () => {
        if (!isRepaired) throw new Error('out of paper');
      },
    },
  }).createMachine({ on: { work: { actions: 'work' } } });
  const service = await Service.start({ kinds: () => [{ name: 'printers', machine }] });
  const { simulation } = service;
  const halts: string[] = [];
  for (const { cluster } of simulation.nodes) {
    cluster.events$.subscribe((event) => {
      if (event.type === 'entity.halted') halts.push(`${event.entity}: ${event.error}`);
    });
  }
  const printers = service.of<typeof machine>('printers');
  const ask = () => printers.get('p').ask({ type: 'work' });
  // Its event is stored when the action throws, so the answer may go either way.
  await simulation.settle(ask().catch(() => {}));
  await simulation.advance(100);
  for (const failed of [ask, ask, () => printers.retry('p')]) {
    const error = await simulation.settle(failure(failed()));
    expect(error).toMatchObject({ reason: 'halted', delivered: 'no' });
  }
  expect(halts).toEqual(['printers/p: Error: out of paper']);
  isRepaired = true;
  await simulation.settle(printers.retry('p'));
  await simulation.settle(ask());
});

test('a finished entity refuses asks, and keeps its output until it is forgotten', async () => {
  const kinds = () => [{ name: 'lamps', machine: lamp, idleMs: IDLE_MS, forgetAfterMs: 5_000 }];
  const service = await Service.start({ kinds });
  const { simulation } = service;
  const ref = service.of<typeof lamp>('lamps').get('a');
  const states: unknown[] = [];
  const ends: unknown[] = [];
  ref.snapshots$.subscribe({
    next: (state) => states.push(Object(state).value),
    complete: () => states.push('complete'),
  });
  simulation.node(ASKER).cluster.actors.monitor(ref, (down) => ends.push(down));
  await simulation.settle(ref.ask({ type: 'on' }));
  await simulation.advance(3_000);
  await expect(simulation.settle(ref.ask({ type: 'on' }))).rejects.toMatchObject({
    reason: 'finished',
  });
  expect(await simulation.settle(ref.result())).toBe('burnt out');
  expect(states).toEqual(['lit', 'complete']);
  expect(ends).toEqual([{ ref, reason: 'normal', output: 'burnt out' }]);
  await simulation.advance(5_000);
  expect(await simulation.settle(ref.snapshot())).toBeUndefined();
});

test('a kept `replyTo` and references in a context survive the death of every node', async () => {
  const machine = setup({
    types: {} as {
      context: { readonly replyTo: unknown; readonly friend: unknown };
      events:
        | { readonly type: 'wait'; readonly replyTo?: unknown; readonly friend: EntityRef }
        | { readonly type: 'answer' };
    },
    actions: {
      answer: sendTo(({ context }) => context.replyTo as never, { type: 'answered' } as never),
    },
  }).createMachine({
    context: { replyTo: null, friend: null },
    on: {
      wait: { actions: assign(({ event: { replyTo, friend } }) => ({ replyTo, friend })) },
      answer: { actions: ['answer', assign({ replyTo: null }), reply(() => 'done')] },
    },
  });
  const service = await Service.start({
    kinds: () => [{ name: 'desks', machine, idleMs: IDLE_MS }],
  });
  const { simulation } = service;
  const desks = service.of('desks');
  const friend = desks.get('b');
  const answer = desks.get('a').ask({ type: 'wait', friend }, { timeoutMs: 60_000 });
  await simulation.advance(100);
  for (const name of ['n1', 'n2', 'n3']) {
    simulation.kill(name);
    await simulation.advance(1_000);
    simulation.start(name);
    await simulation.advance(1_000);
  }
  expect(await simulation.settle(desks.get('a').ask({ type: 'answer' }))).toBe('done');
  expect(await simulation.settle(answer)).toEqual({ type: 'answered' });
  const state = await simulation.settle(desks.get('a').snapshot());
  const kept: unknown = Object(state).context.friend;
  expect(kept).toBeInstanceOf(EntityRef);
  expect(friend.equals(kept)).toBe(true);
});

test('only nodes with the newest version serve; older ones refuse newer records', async () => {
  const next = counter.provide({});
  const versions = new Map<string, number>();
  const service = await Service.start({
    kinds: ({ name }) => {
      const version = versions.get(name) ?? 1;
      const migrate = { 1: (old: { value: unknown; context: unknown }) => old };
      return [{ name: 'counters', machine: next, version, migrate, idleMs: IDLE_MS }];
    },
  });
  const { simulation } = service;
  const refs = ['a', 'b', 'c', 'd'].map((key) => service.of<typeof counter>('counters').get(key));
  const ask = (number: number) => Promise.all(refs.map((ref) => ref.ask(add(number))));
  expect(await simulation.settle(ask(1))).toEqual([1, 1, 1, 1]);
  versions.set('n2', 2);
  simulation.kill('n2');
  simulation.start('n2');
  await simulation.advance(2_000);
  expect(await simulation.settle(ask(2))).toEqual([2, 2, 2, 2]);
  simulation.kill('n2');
  await simulation.advance(1_000);
  const errors = await simulation.settle(Promise.all(refs.map((ref) => failure(ref.ask(add(3))))));
  for (const error of errors) {
    expect(error).toMatchObject({ reason: 'unreadable', delivered: 'no' });
  }
});

interface Slam {
  readonly type: 'slam';
}

test('messages wait for a receiver that has halted, and arrive once and in order', async () => {
  let isRepaired = false;
  const door = setup({
    types: {} as { context: { readonly numbers: readonly number[] }; events: Parcel | Slam },
    actions: {
      slam: () => {
        if (!isRepaired) throw new Error('jammed');
      },
    },
  }).createMachine({
    context: { numbers: [] },
    on: {
      slam: { actions: 'slam' },
      parcel: {
        actions: assign({ numbers: ({ context, event }) => [...context.numbers, event.number] }),
      },
    },
  });
  const service = await Service.start({
    kinds: ({ cluster }) => {
      const receivers = entities(cluster, { name: 'receivers' });
      const sender = senderMachine(() => receivers.get('one'));
      return [
        { name: 'senders', machine: sender, idleMs: IDLE_MS },
        { name: 'receivers', machine: door, idleMs: IDLE_MS },
      ];
    },
  });
  const { simulation } = service;
  const receivers = service.of<typeof door>('receivers');
  receivers.get('one').send({ type: 'slam' });
  await simulation.advance(100);
  await simulation.settle(service.of('senders').get('s').ask({ type: 'go' }));
  await simulation.advance(5_000);
  const numbers = async () => {
    const state = await simulation.settle(receivers.get('one').snapshot());
    return Object(state).context.numbers;
  };
  expect(await numbers()).toEqual([]);
  isRepaired = true;
  await simulation.settle(receivers.retry('one'));
  await simulation.advance(5_000);
  expect(await numbers()).toEqual([1, 2]);
});
