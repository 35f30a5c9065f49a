/** Executes all runs within a scope, those with fewer faults first. */
import { NO_FAULTS, type Plan, type Scope } from './choices.ts';
import { ExploreError } from './explore-error.ts';
import type { Findings } from './findings.ts';
import type { Run, RunOrder } from './run.ts';
import type { ExploreOptions } from './scenario.ts';

/** A way to execute the runs of one scenario. */
export interface Engine {
  readonly findings: Findings;
  /** The default of the option `maxRuns`. */
  readonly maxRuns: number;
  /** Resolves only if the run has passed. */
  run(order: RunOrder): Promise<Run>;
}

export interface Searched {
  readonly findings: Findings;
  readonly runs: number;
  /** The highest stage of the scope that a run has reached. */
  readonly stage: number;
}

/**
 * `fallback` says why the engine is the full simulation, for progress reports and errors.
 *
 * @throws ExploreError `incomplete`, and what the engine throws
 */
export async function search(
  engine: Engine,
  scope: Scope,
  { maxRuns = engine.maxRuns, prune = true, signal, onProgress }: ExploreOptions,
  fallback: string | null = null,
): Promise<Searched> {
  /**
   * For each state, the fewest choices with which a run has reached it. Runs are ordered by their
   * number of faults, so that run had no more faults than the current one. If it had no more
   * choices either, it has explored all that the current run could.
   */
  const seen = new Map<string, number>();
  const queue = new PlanQueue();
  let [runs, highest] = [0, 0];
  for (const plan of queue) {
    signal?.throwIfAborted();
    const waiting = queue.waitingWith(plan.faults) + 1;
    onProgress?.({ faults: plan.faults, runs, waiting, ...(fallback !== null && { fallback }) });
    if (runs === maxRuns) throw incomplete(maxRuns, plan.faults, fallback);
    runs += 1;
    const stage = scope.stageOf(plan);
    highest = Math.max(highest, stage);
    const isSeen = (state: string) =>
      prune && (seen.get(`${stage} ${state}`) ?? Number.POSITIVE_INFINITY) <= plan.choices;
    const { visited, choices } = await engine.run({ plan, scope, isSeen });
    for (const state of prune ? visited : []) {
      if (!isSeen(state)) seen.set(`${stage} ${state}`, plan.choices);
    }
    for (const fork of choices.forks) queue.add(fork);
  }
  return { findings: engine.findings, runs, stage: highest };
}

/** Yields plans by their number of faults, and then of choices. It grows while it is iterated. */
class PlanQueue {
  readonly #levels: Plan[][][] = [];
  readonly #waiting: number[] = [];

  constructor() {
    this.add(NO_FAULTS);
  }

  add(plan: Plan): void {
    const level = this.#levels[plan.faults] ?? [];
    const plans = level[plan.choices] ?? [];
    plans.push(plan);
    level[plan.choices] = plans;
    this.#levels[plan.faults] = level;
    this.#waiting[plan.faults] = this.waitingWith(plan.faults) + 1;
  }

  waitingWith(faults: number): number {
    return this.#waiting[faults] ?? 0;
  }

  *[Symbol.iterator](): Iterator<Plan> {
    for (const [faults, level = []] of this.#levels.entries()) {
      for (const [, plans = []] of level.entries()) {
        for (const plan of plans) {
          this.#waiting[faults] = this.waitingWith(faults) - 1;
          yield plan;
        }
        plans.length = 0;
      }
    }
  }
}

function incomplete(maxRuns: number, faults: number, fallback: string | null): ExploreError {
  const why = fallback === null ? '' : ` It needed the full simulation, because ${fallback}.`;
  const done = faults === 0 ? '' : ` It was complete for { faults: ${faults - 1} }.`;
  const summary = `The search is incomplete: it needs more than \`maxRuns\`, ${maxRuns}.${done}${why}`;
  return new ExploreError('incomplete', summary);
}
