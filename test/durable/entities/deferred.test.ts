/** `meta: { defer }` in entities of simulated nodes. */
import * as v from 'valibot';
import { expect, onTestFinished, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyEventObject,
  assign,
  createMachine,
  fromCallback,
  type MachineContext,
  setup,
} from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { liveKindOf } from '../../../src/durable/live.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { askEntity, reply, step } from '../../../src/machine.ts';
import type { Clock } from '../../../src/ports.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { fail } from './entity-nodes.ts';

const ask = askEntity as (kind: string, type: string) => AnyActorLogic;
const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);
const DEFERRED = ['settled', 'note', 'cancel', 'bad', 'odd', 'stray'];

interface Options {
  readonly defer?: readonly string[];
  readonly forgetAfterMs?: number;
  readonly schema?: v.GenericSchema<AnyEventObject>;
}

function orderKind(clock: Pick<Clock, 'setTimeout'>, charges: string[], options: Options) {
  const { defer = DEFERRED, ...others } = options;
  const machine = setup({
    types: {} as { context: MachineContext; events: AnyEventObject },
    actors: {
      charge: step(({ key }) => {
        charges.push(key);
        return new Promise<void>((resolve) => clock.setTimeout(resolve, 20_000));
      }),
      question: ask('orders', 'settled'),
      flicker: fromCallback(({ sendBack }) => {
        sendBack({ type: 'open' });
        sendBack({ type: 'shut' });
      }),
    },
    actions: {
      log: assign({
        log: ({ context, event }) => [
          ...context.log,
          event.n ?? event.output ?? event.error.reason,
        ],
      }),
    },
  }).createMachine({
    context: { log: [] },
    initial: 'held',
    on: { cancel: '.cancelled' },
    states: {
      held: {
        meta: { defer },
        on: {
          go: 'awaiting',
          abort: 'cancelled',
          pay: 'charging',
          wait: 'waiting',
          query: 'asking',
          flicker: 'flickering',
          stray: { guard: () => false },
        },
      },
      charging: { meta: { defer }, invoke: { src: 'charge', onDone: 'awaiting' } },
      waiting: { meta: { defer }, after: { 1000: 'awaiting' } },
      flickering: {
        invoke: { src: 'flicker' },
        initial: 'shut',
        states: {
          shut: { meta: { defer }, on: { open: 'open' } },
          open: { on: { shut: 'shut', note: { actions: 'log' } } },
        },
      },
      asking: {
        invoke: {
          src: 'question',
          input: { key: 'o' },
          onDone: { target: 'paid', actions: 'log' },
          onError: { target: 'cancelled', actions: 'log' },
        },
      },
      awaiting: {
        on: {
          settled: { target: 'paid', actions: reply(() => 'thanks') },
          note: { actions: 'log' },
          bad: { actions: assign(fail) },
          odd: { actions: assign({ odd: () => () => {} }) },
          stray: { guard: ({ context }) => context.log.includes('ready'), actions: 'log' },
        },
      },
      paid: { type: 'final' },
      cancelled: { type: 'final' },
    },
  });
  return defineKind({ name: 'orders', machine, history: { keepMs: 3_600_000 }, ...others });
}

/** n1 serves, and n2 only asks. */
async function start(first: Options = {}) {
  const charges: string[] = [];
  let options = first;
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onLife: ({ name, cluster, clock }) => {
      if (name === 'n1') entities(cluster, orderKind(clock, charges, options));
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const orders = entities<ReturnType<typeof orderKind>>(sim.node('n2').cluster, { name: 'orders' });
  const order = await sim.settle(orders.create('o'));
  return {
    sim,
    orders,
    order,
    charges,
    send: (type: string) => sim.settle(order.ask({ type })),
    post: (event: AnyEventObject, once?: string) => sim.settle(order.post(event, { once })),
    async state(afterMs = 100, key = 'o') {
      await sim.advance(afterMs);
      const { value, context } = (await sim.settle(orders.get(key).snapshot())) ?? {};
      return [value, context?.log];
    },
    async letters() {
      await sim.advance(100);
      const letters = await sim.settle(orders.deadLetters());
      return letters.reverse().map(({ event, reason }) => [event, reason]);
    },
    async crash(next = options) {
      await sim.advance(100);
      options = next;
      sim.kill('n1');
      sim.start('n1');
      await sim.advance(6_000);
    },
  };
}

test('a webhook that comes before the result of its step runs after it, with its `by`', {
  tags: 'slow',
}, async () => {
  const { sim, order, send, state, letters } = await start();
  await send('pay');
  await sim.settle(order.post({ type: 'settled' }, { by: 'bank' }));
  expect(await state()).toEqual(['charging', []]);
  expect(await state(20_000)).toEqual(['paid', []]);
  expect(await letters()).toEqual([]);
  const history = await sim.settle(order.history());
  expect(history.map(({ to, by }) => `${to} ${by}`)).toEqual([
    'held null',
    'charging null',
    'awaiting null',
    'paid bank',
  ]);
});

test('posts and sends keep their order through a crash, and run before a later event', {
  tags: 'slow',
}, async () => {
  const { sim, order, post, state, crash } = await start();
  await post({ type: 'note', n: 0 });
  await sim.advance(100);
  order.send({ type: 'note', n: 1 });
  await sim.advance(100);
  await post({ type: 'note', n: 2 });
  await crash();
  await sim.settle(Promise.all([order.ask({ type: 'go' }), order.ask({ type: 'note', n: 3 })]));
  expect(await state()).toEqual(['awaiting', [0, 1, 2, 3]]);
});

test("a deferred event does not take the root's transition, and runs when a timer leaves the deferring state", {
  tags: 'slow',
}, async () => {
  const { send, post, state } = await start();
  await send('wait');
  await post({ type: 'cancel' });
  expect(await state()).toEqual(['waiting', []]);
  expect(await state(1_000)).toEqual(['cancelled', []]);
});

test('a deferred event runs in a state that an invoked callback enters and leaves within one tick', {
  tags: 'slow',
}, async () => {
  const { send, post, state } = await start();
  await post({ type: 'note', n: 1 });
  await state();
  await send('flicker');
  expect(await state()).toEqual([{ flickering: 'shut' }, [1]]);
});

test.each(['post', 'send'] as const)(
  'the `once` key of a %s prevents duplicates both while its event is deferred and after it has run',
  { tags: 'slow' },
  async (how) => {
    const { sim, order, send, state, crash, letters } = await start();
    const note = async () => {
      void order[how]({ type: 'note', n: 1 }, { once: 'k' });
      await sim.advance(100);
    };
    await note();
    await note();
    await crash();
    await note();
    const other = order.ask({ type: 'note', n: 2 }, { once: 'k' });
    await expect(sim.settle(other)).rejects.toMatchObject({ reason: 'once_conflict' });
    await send('go');
    await note();
    expect([await state(), await letters()]).toEqual([['awaiting', [1]], []]);
  },
);

test('an ask that times out stays deferred, and its retry gets the reply', async () => {
  const { sim, order, send } = await start();
  const settle = (timeoutMs: number) => order.ask({ type: 'settled' }, { once: 'k', timeoutMs });
  const error = await sim.settle(settle(2_000).catch((each) => each));
  expect(error).toMatchObject({ reason: 'timeout', delivered: 'yes' });
  expect(String(fieldsOf(error).cause)).toContain('runs when no state defers it');
  const again = settle(10_000);
  await sim.advance(100);
  await send('go');
  expect(await sim.settle(again)).toBe('thanks');
});

test.each([
  ['go', ['paid', ['thanks']]],
  ['abort', ['cancelled', ['finished']]],
])('a deferred askEntity gets its outcome after a crash and `%s`', async (type, outcome) => {
  const { sim, orders, send, state, crash } = await start();
  await sim.settle((await sim.settle(orders.create('asker'))).ask({ type: 'query' }));
  await crash();
  expect(await state(100, 'asker')).toEqual(['asking', []]);
  await send(type);
  expect(await state(100, 'asker')).toEqual(outcome);
});

test('a final state turns deferred events into dead letters, and refuses a waiting ask', async () => {
  const { sim, order, send, post, letters } = await start();
  await post({ type: 'note', n: 1 });
  await sim.advance(100);
  const asked = order.ask({ type: 'settled' }).catch((error) => error);
  await send('abort');
  expect(await sim.settle(asked)).toMatchObject({ reason: 'finished', delivered: 'yes' });
  expect(await letters()).toEqual([
    [{ type: 'note', n: 1 }, 'finished'],
    [{ type: 'settled' }, 'finished'],
  ]);
});

test('an entity expires only after its refused events have become dead letters', async () => {
  const { send, post, state, letters } = await start({ forgetAfterMs: 1 });
  await post({ type: 'note', n: 1 });
  await state();
  await send('abort');
  expect(await letters()).toEqual([[{ type: 'note', n: 1 }, 'finished']]);
  expect(await state(1_000)).toEqual([undefined, undefined]);
});

test('a released event that throws or has no transition does not affect the others', async () => {
  const { send, post, state, letters, charges } = await start();
  await send('pay');
  for (const type of ['bad', 'stray', 'note']) await post({ type, n: 1 });
  expect(await state(21_000)).toEqual(['awaiting', [1]]);
  expect(await letters()).toEqual([
    [{ type: 'bad', n: 1 }, 'threw'],
    [{ type: 'stray', n: 1 }, 'no_transition'],
  ]);
  expect(charges).toHaveLength(1);
});

test.each(['go', 'wait', 'pay'])(
  'a deferred event whose result is unstorable becomes a dead letter, and the event `%s` that ended the deferral still takes effect',
  async (type) => {
    const { send, post, state, letters } = await start();
    for (const each of ['odd', 'note']) await post({ type: each, n: 1 });
    await state();
    await send(type);
    expect(await state(45_000)).toEqual(['awaiting', [1]]);
    expect(await letters()).toEqual([[{ type: 'odd', n: 1 }, 'not_storable']]);
  },
);

test('a refused event stays refused until it is resent, and keeps its key and raw payload', async () => {
  const schema = v.pipe(
    v.looseObject({ type: v.string(), n: v.optional(v.string()) }),
    v.transform((event) => (event.type === 'stray' ? { ...event, n: `<${event.n}>` } : event)),
  );
  const { sim, orders, send, post, state, letters } = await start({ schema });
  await post({ type: 'stray', n: 'a' }, 'k');
  await post({ type: 'note', n: 'ready' });
  await state();
  await send('go');
  expect(await letters()).toEqual([[{ type: 'stray', n: 'a' }, 'no_transition']]);
  expect(await state()).toEqual(['awaiting', ['ready']]);
  await sim.settle(orders.resend({ all: true }));
  await post({ type: 'stray', n: 'a' }, 'k');
  expect([await state(), await letters()]).toEqual([['awaiting', ['ready', '<a>']], []]);
});

test("an event from a browser is refused instead of deferred, and does not take the root's transition", async () => {
  const { sim, state } = await start();
  const served = entities(sim.node('n2').cluster, orderKind(sim.clock, [], {}));
  const asked = liveKindOf(served)?.ask('o', { type: 'cancel' }, { by: 'ann' });
  await expect(sim.settle(Promise.resolve(asked))).rejects.toMatchObject({
    reason: 'no_transition',
  });
  expect(await state()).toEqual(['held', []]);
});

test('at most 100 events are deferred, and the next becomes a dead letter', {
  tags: 'slow',
}, async () => {
  const { sim, order, send, state, letters } = await start();
  await sim.settle(Promise.all(upTo(101).map((n) => order.post({ type: 'note', n }))));
  expect(await letters()).toEqual([[{ type: 'note', n: 100 }, 'too_many_deferred']]);
  await send('go');
  expect(await state()).toEqual(['awaiting', upTo(100)]);
});

test('an event is refused if the deferred events would exceed 1 MiB', async () => {
  const { sim, order, post, state } = await start();
  const event = { type: 'note', n: 'x'.repeat(600_000) };
  await post(event);
  await state();
  const refusal = { reason: 'too_many_deferred', retryable: true };
  await expect(sim.settle(order.ask(event))).rejects.toMatchObject(refusal);
});

test('a machine that no longer defers runs the events when the entity wakes', async () => {
  const { send, post, state, crash } = await start();
  await post({ type: 'cancel' });
  await crash({ defer: [] });
  await expect(send('go')).rejects.toMatchObject({ reason: 'finished' });
  expect(await state()).toEqual(['cancelled', []]);
});

test('`forget` deletes the deferred events and fails their asks, but their `once` keys are still remembered', async () => {
  const { sim, orders, order, send, post, state } = await start();
  await post({ type: 'note', n: 1 }, 'k');
  const asked = order.ask({ type: 'settled' }).catch((error) => error);
  await state();
  await sim.settle(orders.forget('o'));
  expect(await sim.settle(asked)).toMatchObject({ reason: 'forgotten' });
  await sim.settle(orders.create('o'));
  await post({ type: 'note', n: 1 }, 'k');
  await send('go');
  expect(await state()).toEqual(['awaiting', []]);
});

test.each([
  ['note', 'meta.defer of state \'k.a\' must be an array of event types, got "note"'],
  [['ntoe'], 'has "ntoe", for which no state has a transition'],
  [['note.*'], 'has "note.*": list the exact types'],
  [['xstate.done.actor.x'], 'list the exact types'],
  [[7], 'has 7: list the exact types'],
])('defineKind refuses meta.defer %j', (defer, message) => {
  const states = { a: { meta: { defer } }, b: { on: { note: 'a' } } };
  const machine = createMachine({ initial: 'a', states });
  expect(() => defineKind({ name: 'k', machine })).toThrow(message);
});

test('defineKind refuses meta.defer in a child machine', () => {
  const child = createMachine({ meta: { defer: ['note'] }, on: { note: {} } });
  const machine = setup({ actors: { child } }).createMachine({});
  expect(() => defineKind({ name: 'k', machine })).toThrow('is in a child machine');
});
