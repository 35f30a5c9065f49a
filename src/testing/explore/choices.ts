/** The decisions of one run. A run follows its plan, and takes the default everywhere else. */
import { ExploreError } from './explore-error.ts';
import { hashOf } from './format.ts';

/** A deviation from the default. */
export interface Alternative {
  readonly label: string;
  /** False if the fault was counted earlier, as for the moment at which a late event arrives. */
  readonly isFault: boolean;
}

export interface Plan {
  /** For the number of a decision, the id of the alternative to take. */
  readonly deviations: readonly (readonly [at: number, id: string])[];
  readonly faults: number;
  /** The `digest` that the run must have at its last deviation; null if it is not known. */
  readonly digest: string | null;
}

export const NO_FAULTS: Plan = { deviations: [], faults: 0, digest: null };

export const TOKEN = /^r(?:-\d+\.[0-9a-f]{6})*$/;

export function tokenOf({ deviations }: Plan): string {
  return ['r', ...deviations.map((deviation) => deviation.join('.'))].join('-');
}

export function planOf(token: string): Plan {
  const parts = token.split('-').map((part) => part.split('.'));
  const deviations = parts.slice(1).map(([at, id = '']) => [Number(at), id] as const);
  return { ...NO_FAULTS, deviations };
}

export class Choices {
  /** The plans that continue this one with one more deviation. */
  readonly forks: Plan[] = [];
  /** A hash of all decisions and states so far. Equal plans must lead to equal digests. */
  digest = '';
  readonly #plan: Plan;
  readonly #maxFaults: number;
  readonly #lastPlanned: number;
  #count = 0;
  #hasDiverged = false;

  constructor(plan: Plan, maxFaults: number) {
    this.#plan = plan;
    this.#maxFaults = maxFaults;
    this.#lastPlanned = plan.deviations.at(-1)?.[0] ?? -1;
  }

  /** Whether all planned deviations have been taken, so that the run is on new ground. */
  get isPastPlan(): boolean {
    return this.#count > this.#lastPlanned;
  }

  observe(state: string): void {
    this.digest = hashOf(this.digest + state);
  }

  /** Returns the planned alternative, or undefined for the default. */
  choose<T extends Alternative>(alternatives: readonly T[]): T | undefined {
    const at = this.#count++;
    const { deviations, faults, digest } = this.#plan;
    const idOf = ({ label }: T, index: number) => hashOf(`${index} ${label}`).slice(0, 6);
    this.observe(alternatives.map(({ label }) => label).join());
    for (const [index, each] of at > this.#lastPlanned ? alternatives.entries() : []) {
      const total = faults + Number(each.isFault);
      if (total > this.#maxFaults) continue;
      const longer = [...deviations, [at, idOf(each, index)] as const];
      this.forks.push({ deviations: longer, faults: total, digest: this.digest });
    }
    const id = deviations.find(([planned]) => planned === at)?.[1];
    if (id === undefined) return undefined;
    const chosen = alternatives.find((each, index) => idOf(each, index) === id);
    const differs = at === this.#lastPlanned && digest !== null && digest !== this.digest;
    if (chosen === undefined || differs) this.#hasDiverged = true;
    return chosen;
  }

  /**
   * Throws if the run has not followed its plan. `choose` cannot throw, since the engine and the
   * fakes that call it would take the error for their own.
   */
  assertFollowed(isOver: boolean, trace: readonly string[]): void {
    if (!this.#hasDiverged && (this.isPastPlan || !isOver)) return;
    if (this.#plan.digest !== null) throw notDeterministic(trace);
    throw new ExploreError('stale_replay', 'The replay token does not fit this scenario', {
      trace,
    });
  }
}

/** `difference` is the first line in which the two runs differ, from each of them. */
export function notDeterministic(
  trace: readonly string[],
  difference: readonly string[] = [],
): ExploreError {
  const summary = 'The scenario is not deterministic: two runs with the same faults differ';
  return new ExploreError('not_deterministic', [summary, ...difference].join('\n'), { trace });
}

export function fault(label: string): Alternative {
  return { label, isFault: true };
}
