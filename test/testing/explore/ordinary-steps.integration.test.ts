/** Fakes that succeed late, change their input or return an instance behave as on a node. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { type AnyEventObject, assign, type MachineContext, type ProvidedActor } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { type StepArgs, type StepOptions, sequence, step } from '../../../src/machine.ts';
import { explore, type Scenario, testEntities } from '../../../src/testing/index.ts';
import { machineWith } from '../../durable/entities/kind-node.ts';
import { outcomeOn } from './engines.ts';

type Input = { items: number[] };
type Fake = (args: StepArgs<Input>) => unknown;

function jobsWith(options: StepOptions = {}) {
  const machine = sequence<Input>()
    .step('work', (): unknown => null, options)
    .done(({ work }) => work);
  return defineKind({ name: 'jobs', machine });
}

function scenarioOf(work: Fake, options?: StepOptions, keys = ['j']): Scenario {
  const jobs = jobsWith(options);
  const scenario: Scenario<typeof jobs, null> = {
    kinds: [jobs],
    world: () => null,
    steps: { work },
    start: async ({ of }) => {
      for (const key of keys) await of(jobs).create(key, { items: [1, 2, 3] });
    },
  };
  return scenario as never;
}

const consuming: Fake = ({ input, attempt }) => {
  const item = input.items.shift();
  if (attempt === 1) throw new Error('503');
  return `item ${item}`;
};
const reversing: Fake = ({ input, attempt }) => {
  if (attempt > 1) return `item ${input.items[0]}`;
  input.items.reverse();
  throw new Error('503');
};
const note = assign<MachineContext, AnyEventObject, undefined, AnyEventObject, ProvidedActor>(
  ({ context, event }) => ({
    log: `${context.log}${event.output ?? 'deadline'};`,
  }),
);
const CASES = [
  [reversing, 'item 3'],
  [() => new URL('file:///report'), 'file:///report'],
] as const;

describe.for(['quick', 'full'] as const)('the %s engine', (engine) => {
  test.for<[string, Fake, StepOptions, boolean]>([
    ['takes a late response', ({ attempt }) => attempt, {}, true],
    ['takes it under a limit', ({ attempt }) => attempt, { concurrency: 1 }, true],
    ['ignores it after a read of signal', ({ attempt, signal }) => signal && attempt, {}, false],
    [
      'ignores it after an explicit timeout',
      ({ attempt }) => attempt,
      { timeoutMs: 60_000 },
      false,
    ],
  ])('given an attempt that succeeds after its timeout, %s', async ([, work, options, isTaken]) => {
    const machine = machineWith(
      { work: step(async () => 0, { retries: 1, minDelayMs: 20_000, ...options }) },
      {
        context: { log: '' },
        invoke: { id: 'work', src: 'work', onDone: { actions: note }, onError: {} },
        after: { 70000: { actions: note } },
      },
    );
    const jobs = defineKind({ name: 'jobs', machine });
    const start: Scenario['start'] = ({ of }) => of(jobs).create('j');
    const scenario = { ...scenarioOf(work), kinds: [jobs], start };
    const { verdict, fallback } = await outcomeOn(engine, scenario, ['jobs/j'], { faults: 1 });
    expect(JSON.stringify(verdict)).toContain('deadline;2;');
    expect(JSON.stringify(verdict).includes('deadline;1;')).toBe(isTaken);
    expect(fallback === null).toBe(engine === 'quick');
  });

  test.for(CASES)(
    'treats a mutated input and a class instance as result as a real node does (%#)',
    async ([work, value]) => {
      const { verdict } = await outcomeOn(engine, scenarioOf(work), ['jobs/j'], { faults: 0 });
      expect(verdict).toMatchObject({ endings: [expect.stringContaining(`value: '${value}'`)] });
    },
  );

  test('does not retry an attempt that has removed items from its input', async () => {
    const { verdict } = await outcomeOn(engine, scenarioOf(consuming), ['jobs/j'], { faults: 0 });
    expect(verdict).toMatchObject({ halts: ['jobs/j in work'] });
  });
});

test.for([{ concurrency: 1 }, { minDelayMs: 0 }])(
  'the engines agree on two jobs with %o',
  async (options) => {
    const scenario = scenarioOf(({ attempt }) => attempt, { ...options, retries: 2 }, ['j', 'k']);
    const quick = await outcomeOn('quick', scenario, ['jobs/j', 'jobs/k'], { faults: 1 });
    const full = await outcomeOn('full', scenario, ['jobs/j', 'jobs/k'], { faults: 1 });
    expect(quick).toEqual({ fallback: null, verdict: full.verdict });
    expect(quick.verdict).toHaveProperty('endings');
    expect((await explore(scenario, { faults: 2 })).fallback).toBeNull();
  },
);

describe('testEntities', () => {
  async function created(work: Fake, options?: StepOptions) {
    const jobs = jobsWith(options);
    const { of, skip, dispose } = await testEntities({ kinds: [jobs], steps: { work } });
    onTestFinished(dispose);
    return { skip, job: await of(jobs).create('j', { items: [1, 2, 3] }) };
  }

  test.for(CASES)(
    'treats a mutated input and a class instance as result as a real node does (%#)',
    async ([work, value]) => {
      const { job } = await created(work);
      expect(await job.result()).toEqual({ outcome: 'done', value });
    },
  );

  test.for([
    [false, 'late'],
    [true, 'retried'],
  ] as const)(
    'uses the late result of a timed-out fake only if the fake has not read `signal` (reads it: %s, result: %s)',
    async ([readsSignal, value]) => {
      let respond = (_: string) => {};
      const response = new Promise((resolve) => {
        respond = resolve;
      });
      const work: Fake = (args) => {
        if (readsSignal) void args.signal;
        return args.attempt === 1 ? response : 'retried';
      };
      const { job, skip } = await created(work, { minDelayMs: 300_000 });
      await skip(200_000);
      respond('late');
      expect(await job.result()).toEqual({ outcome: 'done', value });
    },
  );

  test('`result()` resolves with the third attempt if the first succeeds late while the second hangs', async () => {
    const responses: (() => void)[] = [];
    const { job, skip } = await created(({ attempt }) =>
      attempt < 3 ? new Promise<void>((resolve) => responses.push(resolve)) : attempt,
    );
    await skip(70_000);
    responses[0]?.();
    expect(await job.result()).toEqual({ outcome: 'done', value: 3 });
  });
});
