/** `step`, `entity` and `askEntity` in plain XState. */
import { expect, test } from 'vitest';
import {
  type AnyActorLogic,
  type AnyActorRef,
  createActor,
  SimulatedClock,
  sendTo,
  setup,
} from 'xstate';
import { getShortestPaths } from 'xstate/graph';
import { askEntity, cron, entity, type StepArgs, step } from '../../../src/machine.ts';
import { tick } from '../executor/effect-recorder.ts';

const ask = askEntity as (kind: unknown, type: unknown) => AnyActorLogic;
const at = entity as (kind: unknown, key: unknown) => AnyActorRef;

function started(logic: AnyActorLogic, options: object) {
  const actor = createActor(logic, options);
  actor.subscribe({ error: () => {} });
  return actor.start();
}

test('in plain XState, a step retries with the same idempotency key, timed by the clock of its actor', async () => {
  const clock = new SimulatedClock();
  const calls: string[] = [];
  const keys = new Set<string>();
  const run = ({ key, attempt }: StepArgs<unknown>) => {
    keys.add(key);
    calls.push(`${attempt}@${clock.now()}`);
    if (attempt === 2) return new Promise(() => {});
    throw new Error(`no. ${attempt}`);
  };
  const actor = started(step(run, { retries: 3, timeoutMs: 5_000 }), { clock });
  for (let second = 0; second < 20; second += 1) {
    await tick();
    clock.increment(1_000);
  }
  expect([calls, keys.size]).toEqual([['1@0', '2@1000', '3@8000', '4@12000'], 1]);
  expect(actor.getSnapshot().error).toEqual(new Error('no. 4'));
});

test('a retry gets the last progress and the custom key, after retryAfterMs', async () => {
  const clock = new SimulatedClock();
  const calls: unknown[] = [];
  const run = ({ key, attempt, progress, report }: StepArgs<string>) => {
    calls.push([clock.now(), key, progress]);
    report({ page: attempt });
    throw Object.assign(new Error('429'), { retryAfterMs: 3_000 });
  };
  started(step(run, { retries: 1, key: ({ input }) => `pay-${input}` }), { clock, input: 'a' });
  for (let second = 0; second < 5; second += 1) {
    await tick();
    clock.increment(1_000);
  }
  expect(calls).toEqual([
    [0, 'pay-a', undefined],
    [3_000, 'pay-a', { page: 1 }],
  ]);
});

test('a key that is not a function is refused when the step is defined', () => {
  expect(() => step(async () => {}, { key: 'pay' as never })).toThrow(
    /key must be a function of the input/,
  );
});

test('a step that is restored from a snapshot keeps its idempotency key, and a new actor gets a different one', () => {
  const keys: string[] = [];
  const logic = step(({ key }) => new Promise(() => keys.push(key)));
  const clock = new SimulatedClock();
  const snapshot = JSON.parse(JSON.stringify(started(logic, { clock }).getPersistedSnapshot()));
  started(logic, { clock, snapshot });
  started(logic, { clock });
  expect(keys.map((key) => key === keys[0])).toEqual([true, true, false]);
});

test('actors of one step share its `concurrency`, and an actor that stops while queued never starts its call', async () => {
  const clock = new SimulatedClock();
  const begun: unknown[] = [];
  const logic = step(
    ({ input, signal }) =>
      new Promise((_, reject) => {
        begun.push(input);
        signal.addEventListener('abort', reject);
      }),
    { concurrency: 1 },
  );
  const [a, b] = ['a', 'b', 'c', 'd'].map((input) => started(logic, { clock, input }));
  b?.stop();
  expect(begun).toEqual(['a']);
  a?.stop();
  await tick();
  clock.increment(10_000);
  expect(begun).toEqual(['a', 'c']);
});

test.each([
  [{ attempts: 3 }, 'unknown option'],
  [{ retries: -1 }, 'retries must be'],
  [{ retries: '3' }, 'retries must be'],
  [{ concurrency: 0 }, 'concurrency must be'],
  [{ timeoutMs: Number.POSITIVE_INFINITY }, 'timeoutMs must be'],
  [{ minDelayMs: Number.NaN }, 'minDelayMs must be'],
  [{ minDelayMs: 9, maxDelayMs: 8 }, 'maxDelayMs must be at least'],
  [null, 'must be an object'],
])('step refuses the options %o', (options, text) => {
  expect(() => step(async () => {}, options as object)).toThrow(text);
});

test('`step`, `entity` and `askEntity` refuse invalid arguments immediately', () => {
  expect(() => step('charge' as never)).toThrow('step() takes a function');
  expect(() => at('shows', undefined)).toThrow('must be a non-empty string, got undefined');
  expect(() => at('shows/gig', 'a')).toThrow('without a slash');
  expect(() => ask('shows', 'xstate.init')).toThrow('one of your own event types');
});

test('in plain XState, `askEntity` fails and suggests replacing it with `machine.provide`', async () => {
  const actor = started(ask('shows', 'hold'), { input: { key: 'gig' } });
  await tick();
  expect(actor.getSnapshot().error).toMatchObject({
    entity: 'shows/gig',
    cause: { message: expect.stringContaining('machine.provide') },
  });
});

test('xstate/graph can traverse a machine that uses `step`, `askEntity`, `entity` and `cron`, and runs no step', () => {
  let runs = 0;
  const machine = setup({
    actors: { hold: ask('shows', 'hold'), charge: step(async () => runs++) },
    delays: { night: cron('0 3 * * *', 'UTC') },
  }).createMachine({
    context: { show: at('shows', 'gig') },
    initial: 'waiting',
    states: {
      waiting: { after: { night: 'holding' } },
      holding: { invoke: { src: 'hold', onDone: 'charging' } },
      charging: { invoke: { src: 'charge', onDone: 'paid', onError: 'released' } },
      paid: {},
      released: { entry: sendTo(at('shows', 'gig'), { type: 'release' }) },
    },
  });
  const states = getShortestPaths(machine).map(({ state }) => state.value);
  expect([states, runs]).toEqual([['waiting', 'holding', 'charging', 'paid', 'released'], 0]);
});

test("a step with atMostOnce retries only an error with delivered: 'no'", async () => {
  const clock = new SimulatedClock();
  const run = async ({ attempt }: StepArgs<unknown>) => {
    throw Object.assign(new Error(`no. ${attempt}`), attempt === 1 && { delivered: 'no' });
  };
  const actor = started(step(run, { atMostOnce: true }), { clock });
  for (let second = 0; second < 5; second += 1) {
    await tick();
    clock.increment(1_000);
  }
  expect(actor.getSnapshot().error).toEqual(new Error('no. 2'));
});

test('a restored step with atMostOnce fails without another call', async () => {
  let calls = 0;
  const logic = step(() => new Promise(() => ++calls), { atMostOnce: true });
  const clock = new SimulatedClock();
  const snapshot = JSON.parse(JSON.stringify(started(logic, { clock }).getPersistedSnapshot()));
  const restored = started(logic, { clock, snapshot });
  await tick();
  expect(calls).toBe(1);
  expect(restored.getSnapshot().error).toMatchObject({ reason: 'interrupted', key: snapshot.key });
});

test('atMostOnce must be a boolean', () => {
  expect(() => step(async () => {}, { atMostOnce: 'yes' as never })).toThrow(
    'atMostOnce must be true or false, got "yes"',
  );
});
