/** Searches all runs of a scenario up to a number of faults, those with fewer faults first. */
import type { AnyKind } from '../../durable/kind.ts';
import { EXPLORE } from '../../limits/explore.ts';
import { checkArguments } from './arguments.ts';
import { NO_FAULTS, notDeterministic, type Plan, planOf } from './choices.ts';
import { ExploreError } from './explore-error.ts';
import { FakedKinds } from './faked-kinds.ts';
import { Run } from './run.ts';
import type { ExploreOptions, ExploreResult, Scenario, UntypedScenario } from './scenario.ts';

/**
 * Runs the kinds of a scenario on a simulated node, once for each crash, failed call, and late or
 * repeated event, and checks the scenario's invariants. Resolves only after a complete search.
 *
 * @throws ExploreError with a trace for a violated invariant, and for a search that cannot finish
 * @throws SimulationError `invalid_argument`
 * @throws the reason of an aborted `signal`
 */
export function explore<TKinds extends AnyKind, TWorld = undefined>(
  scenario: Scenario<TKinds, TWorld>,
  options?: ExploreOptions,
): Promise<ExploreResult>;
export async function explore(given: object, options: ExploreOptions = {}): Promise<ExploreResult> {
  const scenario = checkArguments(given, options);
  const { faults = EXPLORE.faults, maxRuns = EXPLORE.maxRuns, prune = true, replay } = options;
  const runner = new Runner(scenario, faults);
  if (replay !== undefined) {
    await runner.run(planOf(replay), null);
    return { runs: 1, unreached: runner.unreached };
  }
  const seen = prune ? new Set<string>() : null;
  const levels: Plan[][] = [[NO_FAULTS]];
  let runs = 0;
  // Both arrays grow while they are iterated.
  for (const [level, plans] of levels.entries()) {
    for (const [done, plan] of plans.entries()) {
      options.signal?.throwIfAborted();
      options.onProgress?.({ faults: level, runs, waiting: plans.length - done });
      if (runs === maxRuns) throw incomplete(maxRuns, level);
      runs += 1;
      for (const fork of await runner.run(plan, seen)) {
        levels[fork.faults] ??= [];
        levels[fork.faults]?.push(fork);
      }
    }
  }
  return { runs, unreached: runner.unreached };
}

class Runner {
  readonly #scenario: UntypedScenario;
  readonly #maxFaults: number;
  readonly #faked: FakedKinds;
  /** The changes of entities that runs have shown so far, as lines of their traces. */
  readonly #changes = new Set<string>();
  #current: Run | null = null;

  constructor(scenario: UntypedScenario, maxFaults: number) {
    this.#scenario = scenario;
    this.#maxFaults = maxFaults;
    this.#faked = new FakedKinds(scenario, async (step, args) => {
      const run = this.#current;
      return run?.calls.call(step, { ...args, key: run.normalizeKey(args.key) });
    });
  }

  get unreached(): readonly string[] {
    return [...this.#faked.unreached];
  }

  /**
   * Executes a plan, and returns the plans that continue it. Each run checks that it repeats the
   * run from which it was forked. A run is also executed twice if it fails, or if it is the first
   * to show some transition, whose code may use random values.
   */
  async run(plan: Plan, seen: Set<string> | null): Promise<readonly Plan[]> {
    const { run, error } = await this.#execute(plan, seen);
    const known = this.#changes.size;
    for (const line of run.trace) if (line.startsWith('    ')) this.#changes.add(line);
    if (error !== null || plan === NO_FAULTS || this.#changes.size > known) {
      const again = await this.#execute(plan, seen);
      const isSame =
        again.run.choices.digest === run.choices.digest && again.error?.message === error?.message;
      if (!isSame) throw notDeterministic(run.trace, differenceOf(run, again.run));
    }
    if (error !== null) throw error;
    for (const state of run.visited) seen?.add(state);
    return run.choices.forks;
  }

  async #execute(plan: Plan, seen: Set<string> | null) {
    const search = { scenario: this.#scenario, kinds: this.#faked.kinds };
    const run = new Run({ ...search, maxFaults: this.#maxFaults }, plan);
    this.#current = run;
    try {
      await run.execute(seen);
      return { run, error: null };
    } catch (error) {
      if (error instanceof ExploreError && error.reason === 'violation') return { run, error };
      throw error;
    }
  }
}

function differenceOf(first: Run, second: Run): readonly string[] {
  const [a = [], b = []] = [first, second].map((run) => [...run.trace, ...run.ending]);
  const at = a.findIndex((line, index) => line !== b[index]);
  return at === -1 ? [] : [`  one run:   ${a[at]?.trim()}`, `  the other: ${b[at]?.trim() ?? ''}`];
}

function incomplete(maxRuns: number, level: number): ExploreError {
  const done = level === 0 ? '' : ` It was complete for { faults: ${level - 1} }.`;
  const summary = `The search is incomplete: it needs more than \`maxRuns\`, ${maxRuns}.${done}`;
  return new ExploreError('incomplete', summary);
}
