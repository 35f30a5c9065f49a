/** The definition of `limit`, its queue, and its effect in plain XState. */
import { expect, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { TicketQueue } from '../../../src/durable/machine/ticket-queue.ts';
import { type LimitOptions, limit, type StepOptions, step } from '../../../src/machine.ts';
import { tick } from '../executor/effect-recorder.ts';

test.each<[string, unknown, string]>([
  ['', { concurrency: 1 }, 'the name of a limit must consist of 1 to 100'],
  ['a', undefined, 'the options of limit() must be an object'],
  ['a', {}, "the limit 'a' needs at least one of concurrency, rate, perGroup, groupRate"],
  ['a', { concurency: 1 }, 'concurrency'],
  ['a', { concurrency: 0 }, 'concurrency must be a whole number of at least 1'],
  ['a', { perGroup: 1.5 }, 'perGroup must be a whole number of at least 1'],
  ['a', { perNode: 0 }, 'perNode must be a whole number of at least 1'],
  ['a', { perNode: 1.5 }, 'perNode must be a whole number of at least 1, got 1.5'],
  ['a', { perNode: '2' }, 'perNode must be a whole number of at least 1'],
  ['a', { perNode: Number.NaN }, 'perNode must be a whole number of at least 1'],
  ['a', { rate: 5 }, 'the settings of rate must be an object'],
  ['a', { rate: { count: 5 } }, 'rate.perMs must be a whole number from 1'],
  ['a', { rate: [] }, 'rate must have 1 to 5 windows'],
  ['a', { rate: [{ count: 0, perMs: 1 }] }, 'rate.count must be a whole number of at least 1'],
  [
    'a',
    { groupRate: { count: 1, perMs: 10_001 } },
    'groupRate.perMs must be a whole number from 1 to 10000',
  ],
  ['a', { concurrency: 1, pauseOnRetryAfter: 1 }, 'pauseOnRetryAfter must be true or false'],
  ['a', { concurrency: 1, graceMs: 100 }, 'graceMs must be a whole number from 3000'],
])('limit(%j, %j) is refused', (name, options, message) => {
  expect(() => limit(name, options as LimitOptions)).toThrow(message);
});

test.each<[unknown, string]>([
  [{ limit: { name: 'a', concurrency: 1 } }, 'limit must come from limit(name, options)'],
  [
    { limit: limit('a', { concurrency: 1 }), concurrency: 1 },
    'cannot have both limit and concurrency',
  ],
  [{ limit: limit('a', { perGroup: 1 }) }, 'so the step needs a group'],
  [
    { limit: limit('a', { groupRate: { count: 1, perMs: 1 } }) },
    'has groupRate, so the step needs',
  ],
  [{ priority: 1 }, 'priority needs limit or concurrency'],
  [{ concurrency: 1, priority: 10 }, 'must be a whole number from 0 to 9, got 10'],
  [{ group: () => 'a' }, 'group needs limit or concurrency'],
  [{ concurrency: 1, group: 'a' }, 'group must be a function'],
])('a step with %j is refused', (options, message) => {
  expect(() => step(async () => {}, options as StepOptions)).toThrow(message);
});

test('two steps share a rate, by the clock of their actors', async () => {
  const clock = new SimulatedClock();
  const shared = limit('mail', { rate: { count: 2, perMs: 1_000 } });
  const starts: number[] = [];
  const steps = [1, 2].map(() => step(async () => starts.push(clock.now()), { limit: shared }));
  for (const logic of [...steps, ...steps, ...steps]) createActor(logic, { clock }).start();
  for (let round = 0; round < 4; round += 1) {
    await tick();
    clock.increment(500);
  }
  expect(starts).toEqual([0, 0, 1_000, 1_000, 2_000, 2_000]);
});

/** Runs one step for each input for ten seconds, and returns `input@time` for each attempt. */
async function startsOf(options: StepOptions<string>, inputs: readonly string[], failure?: object) {
  const clock = new SimulatedClock();
  const starts: string[] = [];
  const logic = step<void, string>(async ({ input }) => {
    starts.push(`${input}@${clock.now()}`);
    if (failure && starts.length === 1) throw failure;
  }, options);
  for (const input of inputs) createActor(logic, { clock, input }).start();
  for (let round = 0; round < 20; round += 1) {
    await tick();
    clock.increment(500);
  }
  return starts;
}

test.each([{ perNode: 2 }, { perNode: 2, concurrency: 3 }, { perNode: 3, concurrency: 2 }])(
  'in plain XState, only two steps run at the same time under the limit %j',
  async (options) => {
    const [clock, shared] = [new SimulatedClock(), limit('cpu', options)];
    const ends: (() => void)[] = [];
    const run = () => new Promise<void>((resolve) => ends.push(resolve));
    for (const _ of 'abcd') createActor(step(run, { limit: shared }), { clock }).start();
    await tick();
    expect(ends).toHaveLength(2);
    ends[0]?.();
    await tick();
    expect(ends).toHaveLength(3);
  },
);

test('of the steps that wait for a permit, the one with the highest priority starts first', async () => {
  const options = { concurrency: 1, priority: ({ input }: { input: string }) => Number(input) };
  expect(await startsOf(options, ['0', '1', '9', '5'])).toEqual(['0@0', '9@0', '5@0', '1@0']);
});

test('all windows of a rate apply', async () => {
  const rate = [
    { count: 1, perMs: 1_000 },
    { count: 2, perMs: 5_000 },
  ];
  expect(await startsOf({ limit: limit('a', { rate }) }, [...'abcd'])).toEqual([
    'a@0',
    'b@1000',
    'c@5000',
    'd@6000',
  ]);
});

test('each group has its own rate', async () => {
  const own = limit('a', { groupRate: { count: 1, perMs: 2_000 } });
  expect(await startsOf({ limit: own, group: ({ input }) => input }, [...'aaba'])).toEqual([
    'a@0',
    'b@0',
    'a@2000',
    'a@4000',
  ]);
});

test("an error's `retryAfterMs` pauses the whole limit only with `pauseOnRetryAfter: true`", async () => {
  const run = (pauseOnRetryAfter: boolean) =>
    startsOf({ limit: limit('a', { concurrency: 1, pauseOnRetryAfter }) }, [...'ab'], {
      retryAfterMs: 3_000,
    });
  expect(await run(false)).toEqual(['a@0', 'b@0', 'a@3000']);
  expect(await run(true)).toEqual(['a@0', 'b@3000', 'a@3000']);
});

test('a group that has reached `perGroup` does not block the steps of other groups', async () => {
  const begun: string[] = [];
  const logic = step<unknown, string>(async ({ input }) => begun.push(input), {
    limit: limit('mail', { perGroup: 1 }),
    group: ({ input }) => input.charAt(0),
  });
  for (const input of ['a1', 'a2', 'b1']) createActor(logic, { input }).start();
  expect(begun).toEqual(['a1', 'b1']);
  await tick();
  expect(begun).toEqual(['a1', 'b1', 'a2']);
});

test('`TicketQueue` returns the oldest item first, even after arbitrary items were removed', () => {
  const items = Array.from({ length: 101 }, (_, n) => {
    return { group: '', priority: 0, queuedAt: (n * 37) % 101, arrival: 0, index: -1 };
  });
  const queue = new TicketQueue<(typeof items)[number]>();
  for (const item of items) queue.add(item);
  for (const item of items) if (item.queuedAt % 2 === 1) queue.remove(item);
  const taken = Array.from({ length: queue.size }, () => queue.take('')?.queuedAt);
  expect(taken).toEqual(Array.from({ length: 51 }, (_, n) => 2 * n));
});

test('in plain XState, a `limit` function that creates a new object each time still enforces one limit for each name', async () => {
  const started: string[] = [];
  const call = step<void, string>(({ input }) => new Promise(() => started.push(input)), {
    limit: ({ input }) => limit(input, { concurrency: 1 }),
  });
  const actors = ['a', 'a', 'b'].map((input) => createActor(call, { input }).start());
  await tick();
  expect(started).toEqual(['a', 'b']);
  for (const actor of actors) actor.stop();
});

test('a `limit` function that may return undefined is a type error', () => {
  const known = new Map([['a', limit('a', { concurrency: 1 })]]);
  expect(
    // @ts-expect-error The map may lack the input.
    step<void, string>(async () => {}, { limit: ({ input }) => known.get(input) }),
  ).toBeDefined();
});
