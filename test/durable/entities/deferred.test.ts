/** `meta: { defer }` in entities of simulated nodes. */
import * as v from 'valibot';
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { liveKindOf } from '../../../src/durable/live.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { orderKind, start } from './deferred.fixtures.ts';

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
