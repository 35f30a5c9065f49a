/** Violations that are easy to miss, and mistakes in a scenario that must not let a search pass. */
import assert from 'node:assert/strict';
import { describe, expect, test } from 'vitest';
import {
  type AnyStateMachine,
  assign,
  createMachine,
  enqueueActions,
  setup,
  spawnChild,
  stateIn,
} from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { type ExploreOptions, explore, type Play } from '../../../src/testing/index.ts';

const real = async (): Promise<void> => assert.fail('the real service was called');
const once = step(real, { retries: 0 });
const ENDS = { good: { id: 'good' }, bad: {} };
const NONE = { faults: 0 };
const SLOW = { tags: 'slow' };

type Send = (type: string) => Promise<unknown>;
type World = { isBooked: boolean };
interface Parts {
  readonly steps?: Record<string, (args: { attempt: number }, play: Play<World>) => unknown>;
  start?(play: Play<World>, send: Send): unknown;
}

/** Searches one entity, which must never be in the state `bad` and must end without a booking. */
function search(machine: AnyStateMachine, parts: Parts, options?: ExploreOptions) {
  const kind = defineKind({ name: 'k', machine });
  return explore(
    {
      kinds: [kind],
      world: (): World => ({ isBooked: false }),
      steps: parts.steps ?? {},
      start: async (play) => {
        await play.of(kind).create('a');
        await parts.start?.(play, (type) => play.of(kind).get('a').ask({ type }));
      },
      always: { 'never bad': ({ state }) => state(kind, 'a')?.value !== 'bad' },
      atEnd: { 'nothing is booked': ({ world }) => !world.isBooked },
    },
    options,
  );
}

const violation = (text: string) => ({
  reason: 'violation',
  message: expect.stringContaining(text),
});
const call = { steps: { call: () => {} } };
const switched = createMachine({
  initial: 'idle',
  states: { idle: { on: { good: 'good', bad: 'bad' } }, ...ENDS },
});

/** Three phases, which miss their common deadline only if the first takes more than 5 s. */
function phases(first: object, actors = {}) {
  return createMachine(
    {
      initial: 'working',
      states: {
        working: {
          initial: 'first',
          states: {
            first,
            second: { after: { 300000: 'third' } },
            third: { after: { 300000: '#good' } },
          },
          after: {
            605000: [{ guard: stateIn({ working: 'third' }), target: 'bad' }, { target: 'good' }],
          },
        },
        ...ENDS,
      },
    },
    { actors },
  );
}

describe.each([
  { prune: true, tags: 'slow' },
  { prune: false, tags: 'full' },
])('with prune: $prune, `explore` finds a bug that is triggered by', ({ prune, tags }) => {
  test('a retry whose backoff takes a few seconds', { tags }, async () => {
    const machine = phases(
      { invoke: { src: 'call', onDone: 'second' } },
      { call: step(real, { minDelayMs: 10_000 }) },
    );
    await expect(search(machine, call, { prune })).rejects.toMatchObject(
      violation('it fails\n  10 s later'),
    );
  });

  test('an event just before a near deadline', { tags: 'full' }, async () => {
    const machine = phases({ on: { go: 'second' }, after: { 8000: '#good' } });
    const start: Parts['start'] = ({ will }, send) => will('Ann', () => send('go'));
    await expect(search(machine, { start }, { prune })).rejects.toMatchObject(
      violation('just before a deadline\n  late: Ann'),
    );
  });

  test('a response just before its timeout', { tags: 'full' }, async () => {
    const invoke = { src: 'call', onDone: 'second', onError: '#good' };
    const machine = phases({ invoke }, { call: step(real, { retries: 0, timeoutMs: 8_000 }) });
    await expect(search(machine, call, { prune })).rejects.toMatchObject(
      violation('just before a deadline\n  late: call'),
    );
  });

  test('a scenario action that differs from a harmless one only in a captured variable', {
    tags,
  }, async () => {
    const start: Parts['start'] = ({ will, maybe }, send) => {
      const type = maybe('Ann is cross') ? 'bad' : 'good';
      will('Ann', () => send(type));
    };
    await expect(search(switched, { start }, { prune })).rejects.toMatchObject(
      violation('! Ann is cross'),
    );
  });

  test("a request that arrives after an operator's retry", { tags: 'full' }, async () => {
    const machine = setup({ actors: { book: once, undo: once } }).createMachine({
      initial: 'booking',
      states: {
        booking: { invoke: { src: 'book', onDone: 'undoing' } },
        undoing: { invoke: { src: 'undo', onDone: 'good' } },
        good: {},
      },
    });
    const set = (isBooked: boolean) => (_: unknown, play: Play<World>) => {
      play.world.isBooked = isBooked;
    };
    const steps = { book: set(true), undo: set(false) };
    await expect(search(machine, { steps }, { prune })).rejects.toMatchObject({
      message: expect.stringMatching(
        /1 of book times out.*\(attempt 2\).*-> good\n {2}late: book/s,
      ),
    });
  });
});

test('`explore` keeps running a scenario action after its ask has timed out, and finds the bug that follows', async () => {
  const machine = createMachine({
    initial: 'idle',
    states: { idle: { meta: { defer: ['good'] }, on: { bad: 'bad' } }, bad: { on: { good: {} } } },
  });
  const start: Parts['start'] = ({ will }, send) =>
    will('Ann', () => send('good').catch(() => send('bad')));
  await expect(search(machine, { start }, NONE)).rejects.toMatchObject(violation('10 s later'));
});

test('the simulated operator of `explore` retries every halted entity, however many there are', {
  tags: 'slow',
}, async () => {
  const machine = setup({ actors: { once } }).createMachine({ invoke: { src: 'once' } });
  const kind = defineKind({ name: 'k', machine });
  const result = explore(
    {
      kinds: [kind],
      steps: {
        once: ({ attempt }) => (attempt > 1 ? undefined : Promise.reject(new Error('503'))),
      },
      start: ({ of }) => Promise.all([...'abcde'].map((key) => of(kind).create(key))),
    },
    NONE,
  );
  expect(await result).toMatchObject({ runs: 1, unreached: [] });
});

const tolerant = (actions = assign({})) =>
  setup({ actors: { call: once } }).createMachine({
    invoke: { src: 'call', onError: { actions: actions as never } },
  });

test.each([
  ['a type error', () => Reflect.get(null as never, 'x'), "The fake 'call' threw"],
  ['a failed assertion', () => expect(1).toBe(2), "The fake 'call' threw"],
  ['a wait outside the simulation', () => new Promise(() => {}), "'call' has not returned"],
])('`explore` fails with `scenario_failed` for %s in a fake', async (_, fake, text) => {
  await expect(search(tolerant(), { steps: { call: fake } }, NONE)).rejects.toMatchObject({
    reason: 'scenario_failed',
    message: expect.stringContaining(text),
  });
});

test('`explore` fails with `scenario_failed` for a scenario action that never finishes', async () => {
  const start: Parts['start'] = ({ will }) => will('Ann', () => new Promise(() => {}));
  await expect(search(switched, { start }, NONE)).rejects.toMatchObject({
    reason: 'scenario_failed',
    message: expect.stringContaining('"Ann" never finishes'),
  });
});

test(
  '`explore` reports `not_deterministic` even if the changing value appears only after the last fault of a run',
  SLOW,
  async () => {
    let count = 0;
    const machine = tolerant(assign({ id: () => ++count }));
    // With two runs, the search ends before any run continues the one that fails.
    await expect(search(machine, call, { maxRuns: 2 })).rejects.toMatchObject({
      reason: 'not_deterministic',
    });
  },
);

test.each([
  ['spawnChild', { entry: spawnChild(once) }],
  ['a first action', { entry: enqueueActions(({ enqueue }) => enqueue.spawnChild(once)) }],
  ['an assign', { on: { go: { actions: assign({ child: ({ spawn }) => spawn(once) }) } } }],
])(
  '`explore` refuses a step that %s spawns by reference instead of by name, because it cannot be faked',
  async (_, config) => {
    const machine = createMachine(config as object, { actors: { call: once } });
    const start: Parts['start'] = ({ will }, send) => will('Ann', () => send('go'));
    await expect(search(machine, { ...call, start }, NONE)).rejects.toMatchObject({
      reason: 'missing_fake',
      message: expect.stringContaining("use spawn('name')"),
    });
  },
);

test('`explore` refuses a machine whose `transition` method is overridden', async () => {
  const transition: AnyStateMachine['transition'] = (snapshot) => snapshot;
  const wrapped = Object.assign(Object.create(switched), { transition });
  await expect(search(wrapped, {})).rejects.toThrow("'k' wraps its machine");
});
