/** `xstate.route` and `matches`, which users know from plain XState. */
import { filter, firstValueFrom } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import type { LogicSnapshot } from '../../../src/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { expose } from '../../../src/web/index.ts';

const machine = setup({ types: { events: {} as { type: 'next' } } }).createMachine({
  initial: 'address',
  states: {
    address: { id: 'address', route: {}, on: { next: 'review' } },
    review: { id: 'review', initial: 'open', states: { open: {} } },
  },
});
const kind = defineKind({ name: 'forms', machine });

async function start() {
  const sim = createSimulation({
    seed: 1,
    nodes: 1,
    onStart: ({ cluster }) => cluster.actors.behaviors.register('form', machine),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const { cluster } = sim.node('n1');
  const forms = entities(cluster, kind);
  const form = await sim.settle(forms.create('f'));
  await sim.settle(form.ask({ type: 'next' }));
  return { sim, cluster, forms, form };
}

test('an entity accepts `xstate.route` by ask and by post, only to a state with `route`', async () => {
  const { sim, form } = await start();
  const value = async () => (await sim.settle(form.snapshot()))?.value;
  await sim.settle(form.ask({ type: 'xstate.route', to: '#address' }));
  expect(await value()).toBe('address');
  const closed = form.ask({ type: 'xstate.route', to: '#review' as '#address' });
  await expect(sim.settle(closed)).rejects.toMatchObject({ reason: 'no_transition' });
  await sim.settle(form.ask({ type: 'next' }));
  await sim.settle(form.post({ type: 'xstate.route', to: '#address' }));
  await sim.advance(2_000);
  expect(await value()).toBe('address');
});

test('an event type that only begins with `xstate.route` is refused, and `expose` refuses to offer `xstate.route` to browsers', async () => {
  const { sim, forms, form } = await start();
  const asked = form.ask({ type: 'xstate.route.x' as 'next' });
  await expect(sim.settle(asked)).rejects.toMatchObject({ reason: 'not_an_event' });
  const rules = { read: () => true, view: () => null, events: { 'xstate.route': null } as object };
  expect(() => expose(forms, rules)).toThrow('cannot be exposed');
});

test('the snapshots and list items of an entity have a typed `matches`', async () => {
  const { sim, forms, form } = await start();
  const states = [
    await sim.settle(form.snapshot()),
    await sim.settle(firstValueFrom(form.snapshots$.pipe(filter((s) => s.matches('review'))))),
    ...(await sim.settle(forms.list())),
  ];
  expect(states).toHaveLength(3);
  for (const state of states) {
    expect([state?.matches({ review: 'open' }), state?.matches('address')]).toEqual([true, false]);
    // @ts-expect-error: the machine has no such state
    expect(state?.matches('paid')).toBe(false);
  }
});

test('a snapshot with `matches` can be compared, cloned and sent', async () => {
  const { sim, cluster, form } = await start();
  const state = await sim.settle(form.snapshot());
  const plain = { status: 'active', value: { review: 'open' }, context: {}, revision: 2 };
  expect(state).toStrictEqual(plain);
  expect(structuredClone(state)).toEqual(plain);
  cluster.actors.behaviors.register('echo', (message: unknown) => message);
  const echo = await sim.settle(cluster.actors.spawn('echo'));
  expect(await sim.settle(echo.ask({ state }))).toEqual({ state: plain });
});

test('the snapshots of a machine actor have `matches`, but the state of an actor with `handleCall` does not', async () => {
  const { sim, cluster } = await start();
  const ref = await sim.settle(cluster.actors.spawn('form'));
  const states = await sim.settle(Promise.all([ref.snapshot(), firstValueFrom(ref.snapshots$)]));
  for (const state of states as LogicSnapshot[]) {
    expect([state.matches('address'), state.matches('review')]).toEqual([true, false]);
    expect(Object.keys(state)).toEqual(['status', 'value', 'context']);
  }
  const state = { status: 'active', goals: 2 };
  const server = {
    init: () => state,
    handleCall: () => [0, state] as const,
    handleCast: () => state,
  };
  cluster.actors.behaviors.register('score', server);
  const score = await sim.settle(cluster.actors.spawn('score'));
  expect(await sim.settle(score.snapshot())).not.toHaveProperty('matches');
});
