/**
 * The full simulation: the engine that executes each run on a real node with a simulated clock and
 * store. Every trace that `explore` reports comes from this engine.
 */
import { EXPLORE } from '../../../limits/explore.ts';
import { NO_FAULTS } from '../core/choices.ts';
import { ExploreError, notDeterministic } from '../core/explore-error.ts';
import { FakedKinds } from '../core/faked-kinds.ts';
import { Findings } from '../core/findings.ts';
import { Run, type RunOrder, type RunRules } from '../core/run.ts';
import type { Engine } from '../core/search.ts';
import { isReaction, lineOf } from '../core/trace.ts';
import { ExploredNode } from './explored-node.ts';

interface Outcome {
  readonly run: Run;
  readonly error: ExploreError | null;
}

export class FullEngine implements Engine {
  readonly findings = new Findings();
  readonly maxRuns = EXPLORE.maxRuns;
  readonly #rules: RunRules;
  readonly #faked: FakedKinds;
  /** The trace lines for transitions, sends and notes that have occurred in any run so far. */
  readonly #reactions = new Set<string>();
  #withoutFaults: Outcome | null = null;
  #current: Run | null = null;

  constructor(rules: RunRules) {
    this.#rules = rules;
    this.#faked = new FakedKinds(
      rules.scenario,
      async (step, args) => this.#current?.calls.call(step, args),
      this.findings,
    );
  }

  /**
   * Executes a run, and checks that the scenario is deterministic. Each run must match the run from
   * which it was forked, up to the fork. A run is also executed twice if it fails, or if it is the
   * first to take some transition, because that transition's code may use random values.
   *
   * @throws ExploreError
   */
  async run(order: RunOrder): Promise<Run> {
    const outcome = await this.#execute(order);
    const { run, error } = outcome;
    const known = this.#reactions.size;
    for (const entry of run.trace) if (isReaction(entry)) this.#reactions.add(entry.text);
    if (order.plan === NO_FAULTS) {
      this.#withoutFaults ??= await this.#execute(order);
      assertSame(outcome, this.#withoutFaults);
    } else if (error !== null || this.#reactions.size > known) {
      assertSame(outcome, await this.#execute(order));
    }
    if (error !== null) throw error;
    return run;
  }

  async #execute(order: RunOrder): Promise<Outcome> {
    const { kinds } = this.#faked;
    const run = new Run(this.#rules, order, this.findings, (host) => new ExploredNode(host, kinds));
    this.#current = run;
    try {
      await run.execute();
      return { run, error: null };
    } catch (error) {
      if (error instanceof ExploreError && error.reason === 'violation') return { run, error };
      throw error;
    }
  }
}

function assertSame(first: Outcome, second: Outcome): void {
  if (first.run.repeats(second.run) && first.error?.message === second.error?.message) return;
  const [a = [], b = []] = [first, second].map(({ run }) => [
    ...run.trace.map(lineOf),
    ...run.ending,
  ]);
  const at = a.findIndex((line, index) => line !== b[index]);
  const lines = [`  one run:   ${a[at]?.trim()}`, `  the other: ${b[at]?.trim() ?? ''}`];
  throw notDeterministic(first.run.trace, at === -1 ? [] : lines);
}
