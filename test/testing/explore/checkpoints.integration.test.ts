/**
 * In `testEntities` and in both engines of `explore`, a failed attempt that has resumed from its
 * checkpoint (`progress`) and advanced it does not use up the default retries.
 */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind } from '../../../src/durable/index.ts';
import { type StepArgs, step } from '../../../src/machine.ts';
import { type Scenario, testEntities } from '../../../src/testing/index.ts';
import { outcomeOn } from './engines.ts';

function importsWith(retries?: number) {
  const machine = setup({
    actors: { copy: step(async () => {}, { retries }) },
  }).createMachine({
    initial: 'copying',
    states: {
      copying: {
        invoke: {
          id: 'copy',
          src: 'copy',
          onDone: 'done',
          onError: 'failed',
        },
      },
      done: { type: 'final' },
      failed: { type: 'final' },
    },
  });
  return defineKind({ name: 'imports', machine });
}

function resuming({ progress, report }: StepArgs<unknown>) {
  const page = Number(progress ?? 0) + 1;
  report(page);
  if (page < 13) throw new Error('503');
}

function streaming({ attempt, report }: StepArgs<unknown>) {
  report(attempt);
  if (attempt < 13) throw new Error('503');
}

function scenarioOf(copy: typeof resuming, retries?: number): Scenario {
  const imports = importsWith(retries);
  const scenario: Scenario<typeof imports, null> = {
    kinds: [imports],
    world: () => null,
    steps: { copy },
    start: ({ of }) => of(imports).create('i'),
  };
  return scenario as never;
}

const CASES = [
  [resuming, undefined, 'done'],
  [resuming, 10, 'failed'],
  [streaming, undefined, 'failed'],
] as const;

test.for(['quick', 'full'] as const)(
  'in the %s engine, a failed attempt that has read and advanced its checkpoint does not count against the default retries, but does against explicit `retries`',
  async (engine) => {
    for (const [copy, retries, value] of CASES) {
      const outcome = await outcomeOn(engine, scenarioOf(copy, retries), ['imports/i'], {
        faults: 0,
      });
      expect(outcome.verdict).toMatchObject({ endings: [expect.stringContaining(value)] });
      expect(outcome.fallback === null).toBe(engine === 'quick');
    }
  },
);

test('a simulated outage of a step lasts through the extra retries that its checkpoints have earned', async () => {
  const attempts = new Set<string>();
  const copy = (args: StepArgs<unknown>) => {
    attempts.add(`${args.attempt} from ${args.progress}`);
    resuming(args);
  };
  await outcomeOn('quick', scenarioOf(copy), ['imports/i'], { faults: 1 });
  // An outage that ended early would let a late attempt resume from an early page.
  expect(attempts).toContain('4 from 2');
  expect(attempts).not.toContain('12 from 2');
});

test('in `testEntities`, a failed attempt that has read and advanced its checkpoint does not count against the default retries, but does against explicit `retries`', async () => {
  for (const [copy, retries, value] of CASES) {
    const imports = importsWith(retries);
    const { of, skip, dispose } = await testEntities({ kinds: [imports], steps: { copy } });
    onTestFinished(dispose);
    const entity = await of(imports).create('i');
    await skip(3_600_000);
    expect((await entity.snapshot())?.value).toBe(value);
  }
});
