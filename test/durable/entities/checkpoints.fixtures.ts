import { expect } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { type StepArgs, type StepOptions, step } from '../../../src/machine.ts';
import { tick } from '../executor/effect-recorder.ts';
import { startJobs } from './jobs.ts';

export type Run = (args: StepArgs<string>) => void;

/** Each function runs a step whose attempts all fail, and returns the times of the attempts. */
export const engines = {
  'an entity': async (run: Run, options: StepOptions<string>) => {
    const { sim, attempts, create, stateOf } = await startJobs((args) => {
      run(args);
      throw new Error('503');
    }, options);
    await create('a');
    await sim.advance(15_000);
    expect((await stateOf('a'))?.value).toBe('failed');
    return attempts.map(({ at }) => at);
  },
  'plain XState': async (run: Run, options: StepOptions<string>) => {
    const clock = new SimulatedClock();
    const times: number[] = [];
    const logic = step<void, string>(async (args) => {
      times.push(clock.now());
      run(args);
      throw new Error('503');
    }, options);
    const actor = createActor(logic, { clock, input: 'a' });
    actor.subscribe({ error: () => {} });
    actor.start();
    while (clock.now() < 15_000 && actor.getSnapshot().status === 'active') {
      await tick();
      clock.increment(1);
    }
    expect(actor.getSnapshot().status).toBe('error');
    return times;
  },
};

/** Gets one page further in each attempt, up to the page `last`. */
export const upTo =
  (last: number): Run =>
  ({ progress, report }) =>
    report(Math.min(last, Number(progress ?? 0) + 1));
