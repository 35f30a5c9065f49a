/** Runs seeds for `scripts/sim.mjs`, in a process of its own. */
import { type Plan, planOf } from './plan.ts';
import { type Outcome, simulate } from './run.ts';
import { described, shrink } from './shrink.ts';

interface Task {
  readonly from: number;
  readonly to: number;
  readonly nodes: number | undefined;
  /** Leaves out the seeds whose nodes serve no entities. */
  readonly isServing?: boolean;
  /** How many runs may be spent on shrinking a failure; 0 disables shrinking. */
  readonly shrinkRuns: number;
  /** How many lines of the trace are reported for a failure. */
  readonly tail: number;
}

process.on('message', (task: Task) => {
  run(task).catch((error: unknown) => {
    console.error(error);
    process.exit(1);
  });
});

async function run({ from, to, nodes, isServing, shrinkRuns, tail }: Task): Promise<void> {
  for (let seed = from; seed <= to; seed += 1) {
    const plan = planOf(seed, { nodes });
    if (isServing && !plan.entities) continue;
    const outcome = await outcomeOf(plan);
    const { trace, ...told } = outcome;
    const failure = outcome.breach === null ? null : { plan, outcome };
    const small = failure && shrinkRuns > 0 ? await shrink(failure, shrinkRuns) : failure;
    const text = small && described(small, tail);
    process.send?.({ seed, ...told, text, trace: tail < 0 ? trace : null });
  }
  process.send?.({ isIdle: true });
}

/**
 * Nodes create thousands of errors whose stacks do not matter, so only a failed run is repeated
 * with stack traces.
 */
async function outcomeOf(plan: Plan): Promise<Outcome> {
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  const outcome = await simulate(plan);
  Error.stackTraceLimit = stackTraceLimit;
  return outcome.breach === null ? outcome : simulate(plan);
}
