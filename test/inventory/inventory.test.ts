import { describe, expect, test } from 'vitest';
import * as newest from 'xstate';
import { Inventory } from '../../src/inventory/inventory.ts';
import { failed, left } from '../../src/inventory/tap.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { versions } from '../xstate/versions.ts';

function world() {
  const clock = new TestClock();
  return { clock, inventory: new Inventory(clock), began: clock.wallNow() };
}

const states = (inventory: Inventory, machine: string) =>
  inventory.counts().find((counts) => counts.machine === machine)?.states ?? {};

const numbers = (inventory: Inventory, machine: string) =>
  Object.fromEntries(
    Object.entries(states(inventory, machine)).map(([id, { count }]) => [id, count]),
  );

describe.each(versions)('in the inventory, with the %s version of XState,', (_, xstate) => {
  const { createActor, createMachine } = xstate;

  const door = createMachine({
    ...{ id: 'door', initial: 'shut' },
    states: {
      shut: { on: { open: 'ajar' } },
      ajar: { on: { push: 'shut', leave: 'gone' } },
      gone: { type: 'final' },
    },
  });

  test('a transition that another region preempts is not counted as taken', () => {
    const order = createMachine({
      ...{ id: 'order', initial: 'open' },
      states: {
        open: {
          type: 'parallel',
          states: {
            payment: { on: { cancel: '#order.cancelled' } },
            shipping: {
              initial: 'packing',
              states: { packing: { on: { cancel: 'unpacking' } }, unpacking: {} },
            },
          },
        },
        cancelled: {},
      },
    });
    const { inventory } = world();
    const actor = createActor(order);
    inventory.watch(actor, 'actor:order', 1);
    actor.start().send({ type: 'cancel' });
    expect(actor.getSnapshot().value).toBe('cancelled');
    expect(inventory.counts()[0]?.edges).toEqual({ 0: 1 });
  });

  test('instances are counted by state, with the time of the oldest', () => {
    const { clock, inventory, began } = world();
    const doors = [1, 2, 3].map((key) => {
      const actor = createActor(door);
      inventory.watch(actor, 'actor:door', key);
      clock.advance(100);
      return actor.start();
    });
    expect(states(inventory, 'actor:door')).toEqual({
      'door.shut': { count: 3, oldest: began + 100, usualMs: null, stuck: 0 },
    });
    doors[0]?.send({ type: 'open' });
    expect(states(inventory, 'actor:door')).toMatchObject({
      'door.shut': { count: 2, oldest: began + 200 },
      'door.ajar': { count: 1, oldest: began + 300 },
    });
    doors[0]?.send({ type: 'leave' });
    doors[1]?.stop();
    expect(inventory.counts()).toMatchObject([{ running: 1, ended: 2, edges: { 0: 1, 2: 1 } }]);
    expect(numbers(inventory, 'actor:door')).toEqual({ 'door.shut': 1 });
  });

  test('a state keeps its entry time while its children and parallel regions change', () => {
    const { clock, inventory, began } = world();
    const order = createMachine({
      ...{ id: 'order', initial: 'open' },
      states: {
        open: {
          type: 'parallel',
          states: {
            basket: { initial: 'empty', states: { empty: { on: { add: 'full' } }, full: {} } },
            rider: { initial: 'away', states: { away: { on: { come: 'here' } }, here: {} } },
          },
          on: { close: 'over' },
        },
        over: {},
      },
    });
    const actor = createActor(order);
    inventory.watch(actor, 'entity:orders', 'o-17');
    actor.start();
    clock.advance(1_000);
    actor.send({ type: 'come' });
    clock.advance(1_000);
    actor.send({ type: 'add' });
    const oldest = Object.entries(states(inventory, 'entity:orders'));
    expect(Object.fromEntries(oldest.map(([id, state]) => [id, state.oldest - began]))).toEqual({
      'order.open': 0,
      'order.open.basket': 0,
      'order.open.basket.full': 2_000,
      'order.open.rider': 0,
      'order.open.rider.here': 1_000,
    });
    actor.send({ type: 'close' });
    expect(numbers(inventory, 'entity:orders')).toEqual({ 'order.over': 1 });
  });

  test('delayed, `always` and raised transitions are counted as taken edges', () => {
    const { clock, inventory } = world();
    const machine = createMachine({
      ...{ id: 'm', initial: 'a' },
      states: {
        a: { after: { 50: 'b' } },
        b: { always: { target: 'c', guard: () => true } },
        c: { on: { '*': { actions: xstate.raise({ type: 'back' }) }, back: 'a' } },
      },
    });
    const actor = createActor(machine, {
      clock: {
        ...clock,
        setTimeout: (run: () => void, ms: number) => clock.setTimeout(run, ms),
        clearTimeout: (timer: unknown) => clock.clearTimeout(timer),
      },
    });
    const instance = inventory.watch(actor, 'actor:m', 1);
    actor.start();
    clock.advance(50);
    actor.send({ type: 'anything' });
    const chart = inventory.chart('actor:m');
    expect(chart?.edges.map(({ from, to, label, guard }) => [from, ...to, label, guard])).toEqual([
      ['m.a', 'm.b', 'after 50 ms', null],
      ['m.b', 'm.c', 'at once', 'guard'],
      ['m.c', 'any event', null],
      ['m.c', 'm.a', 'back', null],
    ]);
    expect(inventory.counts()[0]?.edges).toEqual({ 0: 1, 1: 1, 2: 1, 3: 1 });
    expect(instance?.transitions?.all.map(({ taken, position }) => [taken, position.text])).toEqual(
      [
        [null, 'a'],
        [{ event: 'xstate.after.50.m.a', edges: [0, 1] }, 'c'],
        [{ event: 'anything', edges: [2, 3] }, 'a'],
      ],
    );
  });

  test('invoked child machines are counted separately, until they finish, fail or are stopped', () => {
    const { inventory } = world();
    const inner = createMachine({
      ...{ id: 'inner', initial: 'calm' },
      states: {
        calm: {
          on: {
            fail: {
              actions: () => {
                throw new Error('broken');
              },
            },
            end: 'over',
          },
        },
        over: { type: 'final' },
      },
    });
    const outer = xstate.setup({ actors: { inner } }).createMachine({
      ...{ id: 'outer', initial: 'on' },
      states: {
        on: {
          invoke: { src: 'inner', id: 'one', onDone: 'off', onError: 'off' },
          on: { skip: 'off' },
        },
        off: { on: { again: 'on' } },
      },
    });
    const actor = createActor(outer);
    inventory.watch(actor, 'entity:outer', 'o-1');
    actor.start();
    expect(numbers(inventory, 'entity:outer/inner')).toEqual({ 'inner.calm': 1 });
    for (const type of ['end', 'fail']) {
      actor.getSnapshot().children.one?.send({ type });
      expect(numbers(inventory, 'entity:outer/inner')).toEqual({});
      actor.send({ type: 'again' });
    }
    actor.send({ type: 'skip' });
    const counts = inventory.counts().find(({ machine }) => machine === 'entity:outer/inner');
    expect(counts).toMatchObject({ running: 0, ended: 3 });
  });

  test('inspectors see the same events whether or not an actor is watched', () => {
    const { inventory } = world();
    const seen = (isWatched: boolean) => {
      const types: string[] = [];
      const actor = createActor(door, { inspect: ({ type }) => void types.push(type) });
      if (isWatched) inventory.watch(actor, 'actor:door', 1);
      actor.start().send({ type: 'open' });
      return types;
    };
    expect(seen(true)).toEqual(seen(false));
    expect(seen(true).length).toBeGreaterThan(4);
  });

  test('counting falls back to `inspect` if the private `_sendInspectionEvent` is missing', () => {
    const { inventory } = world();
    const actor = createActor(door);
    const { system } = actor;
    const { inspect } = system;
    const tell: unknown = Reflect.get(system, '_sendInspectionEvent');
    Reflect.set(system, '_sendInspectionEvent', undefined);
    system.inspect = (observer) => {
      Reflect.set(system, '_sendInspectionEvent', tell);
      return inspect(observer);
    };
    inventory.watch(actor, 'actor:door', 1);
    actor.start().send({ type: 'open' });
    expect(numbers(inventory, 'actor:door')).toEqual({ 'door.ajar': 1 });
    expect(inventory.counts()[0]?.edges).toEqual({ 0: 1 });
  });
});

describe.each(versions)(
  'a child machine of a restored actor, with the %s version of XState,',
  (_, xstate) => {
    const kid = xstate.createMachine({
      ...{ id: 'kid', initial: 'a' },
      states: { a: { on: { go: 'b' } }, b: {} },
    });
    const family = xstate.setup({ actors: { kid } }).createMachine({
      ...{ id: 'family', invoke: { src: 'kid', id: 'first' } },
      on: { more: { actions: xstate.spawnChild('kid', { id: 'second' }) } },
    });

    test("has its time in its state measured from when the parent's record was written", () => {
      const { clock, inventory, began } = world();
      const before = xstate.createActor(family).start();
      const snapshot = before.getPersistedSnapshot();
      clock.advance(50_000);
      const actor = xstate.createActor(family, { snapshot });
      inventory.watch(actor, 'family', 1, { since: began - 9_000, recordedAt: began });
      actor.start().send({ type: 'more' });
      const view = (key: string) => {
        const { since = 0, hasAllSteps } = inventory.show('family/kid', key, 'here') ?? {};
        return [since - began, hasAllSteps];
      };
      expect(view('1/first')).toEqual([0, false]);
      expect(view('1/second')).toEqual([50_000, true]);
      expect(inventory.show('family', '1', 'here')).toMatchObject({
        ...{ since: began - 9_000, hasAllSteps: false },
      });
    });
  },
);

const { createActor, createMachine } = newest;
const light = createMachine({
  ...{ id: 'light', initial: 'off' },
  states: { off: { on: { flip: 'on' } }, on: { on: { flip: 'off' } } },
});

function lit(inventory: Inventory, key: number, since?: number) {
  const actor = createActor(light);
  const restored = since === undefined ? null : { since, recordedAt: since };
  inventory.watch(actor, 'actor:light', key, restored);
  return actor.start();
}

test('`usualMs` of a state is about the time that 90 % of visits take, and exceeding it does not make an instance stuck', () => {
  const { clock, inventory } = world();
  const busy = lit(inventory, 1);
  lit(inventory, 2);
  for (let round = 0; round < 40; round += 1) {
    clock.advance(1_000);
    busy.send({ type: 'flip' });
  }
  const { usualMs = 0, ...off } = states(inventory, 'actor:light')['light.off'] ?? {};
  expect(usualMs).toBeGreaterThanOrEqual(1_000);
  expect(usualMs).toBeLessThan(1_250);
  expect(off).toMatchObject({ count: 2, stuck: 0 });
});

test("a restored instance's time in its state is measured from its stored entry time", () => {
  const { clock, inventory, began } = world();
  const busy = lit(inventory, 1);
  for (let round = 0; round < 40; round += 1) {
    clock.advance(1_000);
    busy.send({ type: 'flip' });
  }
  for (const [key, hours] of [1, 3, 2].entries()) {
    lit(inventory, key + 2, began - hours * 3_600_000);
  }
  const off = () => states(inventory, 'actor:light')['light.off'];
  expect(off()).toMatchObject({ count: 4, oldest: began - 3 * 3_600_000 });
  busy.send({ type: 'flip' });
  expect(off()).toMatchObject({ count: 3, oldest: began - 3 * 3_600_000 });
});

test('an instance that moves to another node counts neither as ended nor toward `usualMs`', () => {
  const { clock, inventory, began } = world();
  const actor = lit(inventory, 1, began - 5_000);
  expect(states(inventory, 'actor:light')['light.off']?.oldest).toBe(began - 5_000);
  for (let key = 2; key < 30; key += 1) {
    const other = lit(inventory, key);
    left(other);
    other.stop();
  }
  clock.advance(10);
  expect(inventory.counts()).toMatchObject([{ running: 1, ended: 0 }]);
  expect(states(inventory, 'actor:light')['light.off']?.usualMs).toBeNull();
  failed(actor);
  expect(inventory.counts()).toMatchObject([{ running: 0, ended: 1, states: {} }]);
});

test('the inventory counts a different machine with the same name separately', () => {
  const { inventory } = world();
  lit(inventory, 1);
  const other = createActor(createMachine({ id: 'light', initial: 'dim', states: { dim: {} } }));
  inventory.watch(other, 'actor:light', 2);
  other.start();
  const [first, second] = inventory.counts();
  expect(first).toMatchObject({ machine: 'actor:light', running: 1 });
  expect(second?.machine).toBe(`actor:light~${second?.chart}`);
  expect(numbers(inventory, second?.machine ?? '')).toEqual({ 'light.dim': 1 });
});

test('the inventory keeps the last eight transitions of an instance', () => {
  const { clock, inventory } = world();
  const actor = createActor(light);
  const instance = inventory.watch(actor, 'actor:light', 1);
  actor.start();
  for (let step = 0; step < 11; step += 1) {
    clock.advance(10);
    actor.send({ type: 'flip' });
  }
  const steps = instance?.transitions?.all ?? [];
  const first = steps[0]?.at ?? 0;
  expect(steps.map(({ at }) => at - first)).toEqual([0, 10, 20, 30, 40, 50, 60, 70]);
  expect(steps.at(-1)).toMatchObject({ taken: 0, position: { text: 'on' } });
});

test('`hasAllSteps` is true until an instance has had more than eight transitions', () => {
  const { inventory } = world();
  const actor = lit(inventory, 1);
  const isWhole = () => inventory.show('actor:light', '1', 'here')?.hasAllSteps;
  const seen = [isWhole()];
  for (let step = 1; step <= 9; step += 1) {
    actor.send({ type: 'flip' });
    seen.push(isWhole());
  }
  // The start counts as the first transition.
  expect(seen).toEqual([...Array<boolean>(8).fill(true), false, false]);
});

test('a macrostep with a thousand transitions is counted in full, but only its first 32 are recorded', () => {
  const { inventory } = world();
  const loop = createMachine({
    ...{ id: 'loop', initial: 'off', context: { left: 1_000 } },
    states: {
      off: { on: { begin: 'on' } },
      on: {
        always: {
          guard: ({ context }) => context.left > 0,
          actions: newest.assign({ left: ({ context }) => context.left - 1 }),
        },
      },
    },
  });
  const actor = createActor(loop);
  const instance = inventory.watch(actor, 'actor:loop', 1);
  actor.start();
  actor.send({ type: 'begin' });
  expect(inventory.counts()[0]?.edges).toEqual({ 0: 1, 1: 1_000 });
  const [, step] = instance?.transitions?.all ?? [];
  expect(step?.taken).toEqual({ event: 'begin', edges: [0, ...Array<number>(31).fill(1)] });
});

test('the inventory can watch a machine in which an unvisited state has an invalid `initial`', () => {
  const { inventory } = world();
  const machine = createMachine({
    ...{ id: 'm', initial: 'fine' },
    states: { fine: {}, never: { initial: 'wrong', states: { right: {} } } },
  });
  const actor = createActor(machine);
  inventory.watch(actor, 'actor:m', 1);
  actor.start();
  expect(numbers(inventory, 'actor:m')).toEqual({ 'm.fine': 1 });
});

test.each([
  ['an after', { after: { 3600000: 'on' } }, 0],
  ['a delayed event', { entry: newest.raise({ type: 'flip' }, { delay: 3_600_000 }) }, 0],
  ['a declared time', { meta: { stuckAfterMs: 30_000 }, after: { 3600000: 'on' } }, 1],
  [
    'a declared time and a final child, which nothing leaves',
    { meta: { stuckAfterMs: 30_000 }, initial: 'out', states: { out: { type: 'final' as const } } },
    1,
  ],
  ['a declared time that has yet to pass', { meta: { stuckAfterMs: 50_000 } }, 0],
])(
  'an instance counts as stuck only beyond `stuckAfterMs`: 40 s in a state with %s',
  (_, off, stuck) => {
    const { clock, inventory } = world();
    const lamp = createMachine({
      id: 'lamp',
      initial: 'off',
      states: { off: { ...off, on: { flip: 'on' } }, on: { on: { flip: 'off' } } },
    });
    const [busy] = [1, 2].map((key) => {
      const actor = createActor(lamp, { clock });
      inventory.watch(actor, 'actor:lamp', key);
      return actor.start();
    });
    for (let round = 0; round < 40; round += 1) {
      clock.advance(1_000);
      busy?.send({ type: 'flip' });
    }
    expect(states(inventory, 'actor:lamp')['lamp.off']).toMatchObject({ count: 2, stuck });
  },
);
