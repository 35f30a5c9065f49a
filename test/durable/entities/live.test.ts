/**
 * The interface of entities that the web handler uses: ordered states, and asks that run only if
 * the state that the handler has read is still current.
 */
import * as v from 'valibot';
import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, createMachine, raise, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { type LiveKind, liveKindOf, type Seen } from '../../../src/durable/live.ts';
import { reply } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const order = setup({
  actors: { helper: createMachine({}) },
  delays: { 'pay.within': 60_000 },
}).createMachine({
  context: ({ spawn }) => ({
    owner: 'ann',
    notes: [] as unknown[],
    odd: { at: new Date(5), bytes: Uint8Array.of(1), tags: new Set(['a']), error: new Error('x') },
    child: spawn('helper', { id: 'child' }),
  }),
  initial: 'open',
  states: {
    open: {
      after: { 'pay.within': 'closed' },
      on: {
        note: {
          actions: [
            assign({ notes: ({ context, event }) => [...context.notes, event.by] }),
            reply(({ context }) => context.notes.length),
          ],
        },
        give: { actions: assign({ owner: ({ event }) => event.to }) },
        extend: { target: 'open', reenter: true },
        close: 'closed',
      },
    },
    closed: { type: 'final' },
  },
});
const schema = v.strictObject({ type: v.string(), to: v.optional(v.string()) });
const orderKind = defineKind({ name: 'orders', machine: order, schema });

/** Only n2 serves the kind. */
async function start() {
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onLife: ({ cluster, name }) => {
      if (name === 'n1') entities(cluster, { name: 'orders' });
      else entities(cluster, orderKind);
      if (name === 'n2') entities(cluster, { name: 'old', machine: order, store: sim.store });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(3_000);
  const of = (name: string) =>
    entities<typeof orderKind>(sim.node('n1').cluster, { name } as never);
  const live = liveKindOf(of('orders')) as LiveKind;
  const settle = <T>(promise: Promise<T>) => sim.settle(promise, { withinMs: 20_000 });
  const reasonOf = (promise: Promise<unknown>) =>
    promise.then(
      () => 'ran',
      (error) => `${error.reason} ${error.delivered}`,
    );
  const seen = (await settle(live.create('o-1', undefined, {}))) as Seen;
  return { sim, of, live, settle, reasonOf, seen };
}

describe('an ask with the option `expect`', () => {
  test('is refused when an event of the same write has changed a field that was read', {
    tags: 'slow',
  }, async () => {
    const { live, settle, reasonOf } = await start();
    const asAnn = () =>
      live.ask('o-1', { type: 'note' }, { expect: { context: { owner: 'ann' } } });
    const give = { type: 'give', to: 'bob' };
    const calls = [asAnn(), asAnn(), live.ask('o-1', give, {}), asAnn()];
    expect(await settle(Promise.all(calls.map(reasonOf)))).toEqual([
      'ran',
      'ran',
      'ran',
      'unexpected no',
    ]);
  });

  test('can expect the whole state as it was read, including actor references, dates, sets and errors', async () => {
    const { live, settle, reasonOf, seen } = await start();
    const { status, value, context } = seen.state;
    const whole = { life: seen.life, status, value: value as string, wholeContext: context };
    const ask = () => settle(reasonOf(live.ask('o-1', { type: 'note' }, { expect: whole })));
    expect([await ask(), await ask()]).toEqual(['ran', 'unexpected no']);
  });

  test.each([
    [{ life: null }],
    [{ life: 'another' }],
    [{ status: 'done' }],
    [{ value: 'closed' }],
    [{ context: { owner: undefined } }],
    [{ context: { missing: 1 } }],
    [false as const],
  ])('fails with `unexpected` if it expects %j, which does not match', async (expected) => {
    const { live, settle, reasonOf } = await start();
    const asked = live.ask('o-1', { type: 'note' }, { expect: expected });
    expect(await settle(reasonOf(asked))).toBe('unexpected no');
  });

  test('gets the stored reply for a repeated `once` key, even if its expectation no longer holds', async () => {
    const { live, settle } = await start();
    const note = (expected: false | object) =>
      settle(live.ask('o-1', { type: 'note' }, { once: 'a', expect: expected }));
    await expect(note(false)).rejects.toMatchObject({ reason: 'unexpected' });
    const answers = [await note({ context: { notes: [] } }), await note(false)];
    expect(answers.map(({ answer }) => answer)).toEqual([1, 1]);
  });

  test('adds `by` to the event after schema validation, and returns the new state', async () => {
    const { of, live, settle, seen: before } = await start();
    const { seen } = await settle(live.ask('o-1', { type: 'note' }, { by: 'ann' }));
    expect(seen).toMatchObject({ life: before.life, revision: before.revision + 1, version: 1 });
    await settle(of('orders').get('o-1').ask({ type: 'note' }, { by: 'support' }));
    const state = await settle(of('orders').get('o-1').snapshot());
    expect(state?.context.notes).toEqual(['ann', undefined]);
  });

  test('is also refused by a finished entity that does not use `defineKind`', async () => {
    const { of, settle, reasonOf } = await start();
    const old = liveKindOf(of('old')) as LiveKind;
    await settle(old.ask('o-1', { type: 'close' }, { expect: { life: null } }));
    expect(await settle(reasonOf(old.ask('o-1', { type: 'note' }, {})))).toBe('finished no');
    expect(await settle(of('old').get('o-1').snapshot())).not.toHaveProperty('revision');
  });
});

test('a watcher is notified of a missing entity, its creation, a new deadline, its final state, its deletion and its re-creation', async () => {
  const { sim, of, live, settle } = await start();
  const told: string[] = [];
  const lives: string[] = [];
  const began = sim.clock.wallNow();
  const end = live.watch('o-2', {
    next: (seen) => {
      if (seen && !lives.includes(seen.life)) lives.push(seen.life);
      const delays = seen?.delays.map(
        ({ name, due }) => `${name} ${Math.round((due - began) / 1e4)}`,
      );
      told.push(seen ? `${lives.length}.${seen.revision} ${seen.state.value} ${delays}` : 'none');
    },
    error: (error) => told.push(String(error)),
  });
  const orders = of('orders');
  const calls = [
    () => orders.create('o-2'),
    () => orders.get('o-2').ask({ type: 'extend' }),
    () => orders.get('o-2').ask({ type: 'close' }),
    () => orders.forget('o-2'),
    () => orders.create('o-2'),
  ];
  for (const call of calls) {
    await sim.advance(10_000);
    await settle<unknown>(call());
  }
  await sim.advance(1_000);
  end();
  expect(told).toEqual([
    'none',
    '1.1 open pay.within 7',
    '1.2 open pay.within 8',
    '1.3 closed ',
    'none',
    '2.1 open pay.within 11',
  ]);
});

test('a `by` that is not a string is refused before the event is sent', {
  tags: 'slow',
}, async () => {
  const { of } = await start();
  const asked = of('orders')
    .get('o-1')
    .ask({ type: 'note' }, { by: 7 as never });
  await expect(asked).rejects.toMatchObject({ code: 'INVALID_ENTITY_OPTION' });
});

test('a watcher gets every `after` delay, but only the 32 earliest of the other delayed events', {
  tags: 'slow',
}, async () => {
  const ids = Array.from({ length: 40 }, (_, at) => `hold-${at}`);
  const entry = ids.map((id, at) => raise({ type: 'end' }, { id, delay: 60_000 + at })).reverse();
  const machine = createMachine({ entry, after: { 90000: {} }, on: { end: {} } });
  const { sim, settle } = await start();
  const holds = entities(sim.node('n2').cluster, defineKind({ name: 'holds', machine }));
  await settle(holds.create('h'));
  let names: readonly string[] | undefined;
  const end = liveKindOf(holds)?.watch('h', {
    next: (seen) => {
      names = seen?.delays.map(({ name }) => name);
    },
    error: () => {},
  });
  await sim.advance(1_000);
  end?.();
  expect(names).toEqual([...ids.slice(0, 32), '90000']);
});
