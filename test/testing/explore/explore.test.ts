import { expect, expectTypeOf, test } from 'vitest';
import { assign, createMachine, fromCallback, fromPromise, sendTo, setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { entity, step } from '../../../src/machine.ts';
import { explore, type Scenario } from '../../../src/testing/index.ts';

const quote = step<number, { item: string }>(async () => Promise.reject(new Error('real')));
const machine = setup({
  types: { context: {} as { cents: number } },
  actors: { quote },
}).createMachine({
  context: { cents: 0 },
  initial: 'quoting',
  states: {
    quoting: {
      invoke: {
        src: 'quote',
        input: { item: 'tea' },
        onDone: { target: 'checking', actions: assign({ cents: ({ event }) => event.output }) },
      },
    },
    checking: { always: [{ guard: ({ context }) => context.cents > 0, target: 'priced' }, 'free'] },
    priced: {},
    free: {},
  },
});
const carts = defineKind({ name: 'carts', machine });
const cart: Scenario<typeof carts> = {
  kinds: [carts],
  steps: { quote: () => 5 },
  start: ({ of }) => of(carts).create('c'),
};
const NONE = { faults: 0 };

test('`explore` lists the states that no run has entered as `unreached`, but not transient states that a run has passed through', async () => {
  expect(await explore(cart, NONE)).toMatchObject({ runs: 1, unreached: ['carts.free'] });
  expect(machine.root.states.free?.entry).toEqual([]);
});

test.each(['r-0.000000', 'r-999.000000'])(
  '`explore` refuses the `replay` token %s, which does not fit the scenario, as `stale_replay`',
  async (replay) => {
    await expect(explore(cart, { replay })).rejects.toMatchObject({ reason: 'stale_replay' });
  },
);

test('a failed assertion in an invariant is a violation, whose message shows the world and the entities', async () => {
  const search = explore(
    {
      kinds: [carts],
      world: () => ({ quotes: 0 }),
      steps: { quote: (_, { world }) => ++world.quotes },
      start: ({ of }) => of(carts).create('c'),
      atEnd: { free: ({ world }) => expect(world.quotes).toBe(0) === undefined },
    },
    NONE,
  );
  const error = await search.catch((reason) => reason);
  expect(error).toMatchObject({ invariant: 'free', cause: { actual: 1 } });
  expect(error.trace).toContain("  quote({ item: 'tea' }) is called with the key carts/c#1");
  expect(error.message).toContain('  world: { quotes: 1 }\n  carts/c: priced, { cents: 1 }\n');
});

test('`explore` calls `onProgress`, and rejects when its signal is aborted', async () => {
  const controller = new AbortController();
  const reports: unknown[] = [];
  const onProgress = (progress: unknown) => {
    if (reports.push(progress) === 2) controller.abort('enough');
  };
  await expect(explore(cart, { onProgress, signal: controller.signal })).rejects.toBe('enough');
  expect(reports).toEqual([
    { faults: 0, runs: 0, waiting: 1 },
    { faults: 1, runs: 1, waiting: 10 },
  ]);
});

test('a search that reaches `maxRuns` fails as `incomplete`', async () => {
  await expect(explore(cart, { maxRuns: 2 })).rejects.toMatchObject({
    reason: 'incomplete',
    message:
      'The search is incomplete: it needs more than `maxRuns`, 2. It was complete for { faults: 0 }.',
  });
});

test('an entity that halts again after each retry is a violation', async () => {
  const fail = () => Promise.reject(Object.assign(new Error('no'), { retryable: false }));
  await expect(explore({ ...cart, steps: { quote: fail } }, NONE)).rejects.toMatchObject({
    invariant: 'no entity stays halted',
    trace: expect.arrayContaining(['    carts/c halts: no', '  an operator retries carts/c']),
  });
});

test.each([
  ['a step', machine, "'k/quote' has no fake"],
  ['a step of a child', setup({ actors: { machine } }).createMachine({}), "'k/machine/quote' has"],
  [
    'a promise',
    setup({ actors: { p: fromPromise(async () => 1) } }).createMachine({}),
    "'k/p' has",
  ],
  ['a callback', setup({ actors: { c: fromCallback(() => {}) } }).createMachine({}), "'k/c' has"],
  ['an inline step', createMachine({ invoke: { src: quote } }), "'k' invokes inline logic"],
  ['an inline machine', createMachine({ invoke: { src: machine } }), "'k' invokes inline logic"],
])(
  '`explore` fails with `missing_fake` if a kind has %s without a fake',
  async (_, logic, text) => {
    const kinds = [defineKind({ name: 'k', machine: logic })];
    await expect(explore({ kinds, start: () => {} })).rejects.toMatchObject({
      reason: 'missing_fake',
      message: expect.stringContaining(text),
    });
  },
);

test('in `explore`, a post to a halted entity waits until the entity is retried', async () => {
  const logic = setup({ actors: { quote } }).createMachine({
    initial: 'open',
    invoke: { src: 'quote', input: { item: 'tea' } },
    states: { open: { on: { close: 'closed' } }, closed: {} },
  });
  const kind = defineKind({ name: 'k', machine: logic });
  const search = explore(
    {
      kinds: [kind],
      steps: {
        quote: ({ attempt }, { will, of }) => {
          if (attempt > 1) return 5;
          will('Ann closes', () => of(kind).get('k').post({ type: 'close' }));
          throw Object.assign(new Error('no'), { retryable: false });
        },
      },
      start: ({ of }) => of(kind).create('k'),
    },
    NONE,
  );
  expect(await search).toMatchObject({ runs: 1, unreached: [] });
});

test('`explore` fails if a machine sends a message to a kind that is not in `kinds`', async () => {
  const logic = createMachine({ entry: sendTo(entity('shows', 's'), { type: 'hold' }) });
  const kind = defineKind({ name: 'k', machine: logic });
  await expect(explore({ kinds: [kind], start: ({ of }) => of(kind).create('k') })).rejects.toThrow(
    "the kind 'shows' is not in `kinds`",
  );
});

test('`explore` reports `not_deterministic` for a fake that keeps state outside `world`', async () => {
  let calls = 0;
  const steps = { quote: () => ++calls };
  await expect(explore({ ...cart, steps })).rejects.toMatchObject({
    reason: 'not_deterministic',
    message: expect.stringContaining('one run:   quote returns 1\n  the other: quote returns 2'),
  });
});

test('`explore` reports `not_deterministic` for a scenario whose `world` changes only in a later run', async () => {
  let runs = 0;
  await expect(explore({ ...cart, world: () => ++runs > 2 })).rejects.toMatchObject({
    reason: 'not_deterministic',
  });
});

test('`explore` fails with `scenario_failed` if a scenario action throws', async () => {
  const cause = new TypeError('oops');
  const start: typeof cart.start = ({ will }) => will('Ann', () => Promise.reject(cause));
  await expect(explore({ ...cart, start })).rejects.toMatchObject({
    reason: 'scenario_failed',
    cause,
  });
});

test.each([
  [{ steps: { quote: () => 1, qoute: () => 1 } }, {}, "no kind has a step 'qoute'"],
  [{ kinds: [machine] }, {}, 'must come from defineKind'],
  [{ kinds: [carts, carts] }, {}, "two kinds have the name 'carts'"],
  [{ allways: {} }, {}, 'is unknown'],
  [{}, { faults: -1 }, 'must be an integer from 0'],
  [{}, { replay: 'x' }, 'must be the replay token of an ExploreError'],
])(
  '`explore` refuses an invalid scenario or option, and says what is wrong (%#)',
  async (changes, options, text) => {
    await expect(explore({ ...cart, ...changes } as typeof cart, options)).rejects.toMatchObject({
      reason: 'invalid_argument',
      message: expect.stringContaining(text),
    });
  },
);

test('fakes, states and the world are typed, and have those types in a run', async () => {
  expectTypeOf(() =>
    explore({
      kinds: [carts],
      world: () => ({ calls: 0 }),
      steps: {
        // @ts-expect-error The step returns a number.
        quote: ({ input }, { world }) => {
          expectTypeOf(input).toEqualTypeOf<{ item: string }>();
          expectTypeOf(world).toEqualTypeOf<{ calls: number }>();
          return 'five';
        },
      },
      start: () => {},
      // @ts-expect-error The machine has no such state.
      always: { known: ({ state }) => state(carts, 'c')?.matches('paid') === true },
    }),
  ).returns.resolves.toHaveProperty('unreached');
  const search = explore(
    {
      kinds: [carts],
      world: () => ({ item: '' }),
      steps: {
        quote: ({ input }, { world }) => {
          world.item = input.item;
          return 5;
        },
      },
      start: ({ of }) => of(carts).create('c'),
      atEnd: {
        quoted: ({ world }) => world.item === 'tea',
        priced: ({ state }) => state(carts, 'c')?.matches('priced') === true,
      },
    },
    NONE,
  );
  await expect(search).resolves.toMatchObject({ runs: 1 });
});
