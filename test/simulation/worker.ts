/** Runs seeds for `campaigns/simulation/run.mjs`, in a process of its own. */
import { gather } from './gathering.ts';
import { type Plan, planOf } from './plan.ts';
import { type Outcome, simulate } from './run.ts';
import { described, shrink } from './shrink.ts';

interface Task {
  readonly from: number;
  readonly to: number;
  readonly nodes: number | undefined;
  /** Leaves out the seeds whose nodes serve no entities. */
  readonly isServing?: boolean;
  /** Runs only the scenarios for `waitForNodes`, and does so for every seed. */
  readonly isGathering?: boolean;
  /** Of what the seeds normally run, keeps only the scenarios for `waitForNodes`. */
  readonly omitsCluster?: boolean;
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

async function run(task: Task): Promise<void> {
  const { from, to, nodes, isGathering, isServing, omitsCluster, shrinkRuns, tail } = task;
  for (let seed = from; seed <= to; seed += 1) {
    // One seed in five also runs a scenario for `waitForNodes`, which is reported only if it fails.
    const gathered = isGathering || (seed % 5 === 0 && !isServing) ? await gather(seed) : null;
    if (gathered && (isGathering || gathered.breach)) {
      const { breach, trace } = gathered;
      const text =
        breach &&
        [`${breach.rule}: ${breach.what}`, ...(tail > 0 ? trace.slice(-tail) : [])].join('\n');
      process.send?.({ seed, events: 0, ...gathered, text, trace: tail < 0 ? trace : null });
      continue;
    }
    if (omitsCluster) continue;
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
