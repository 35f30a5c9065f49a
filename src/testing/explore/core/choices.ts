/**
 * Makes the decisions of one run of `explore`, such as whether the process crashes at a write. A
 * run takes the default at every decision, except where its plan lists a deviation.
 */
import { hashOf } from './keys.ts';
import type { TraceEntry } from './trace.ts';

/** A way in which a run can deviate from the default at a decision, such as a crash or a delay. */
export interface Alternative {
  /** Identifies the alternative in a replay token, together with its index. */
  readonly label: string;
  /**
   * Identifies the alternative in the option `only`, regardless of the decision at which it occurs.
   */
  readonly name: string;
  /**
   * The budget that the alternative counts against. Null if it is free, as is the choice of when a
   * delayed event arrives, since the delay has already counted as a fault.
   */
  readonly cost: TraceEntry['cost'];
}

/**
 * The deviations of a run, as a linked list: this object describes the last one, and `before` the
 * earlier ones.
 */
export interface Plan {
  readonly before: Plan | null;
  /** The number of the decision at which the run deviates. */
  readonly at: number;
  /** The index of the alternative to take, or its id in a replay token. */
  readonly pick: number | string;
  readonly label: string;
  readonly deviations: number;
  readonly faults: number;
  readonly choices: number;
  /** The `digest` that the run must have at this deviation; null for a replay token. */
  readonly digest: number | null;
}

export const NO_FAULTS: Plan = {
  before: null,
  at: -1,
  pick: 0,
  label: '',
  deviations: 0,
  faults: 0,
  choices: 0,
  digest: null,
};

/** Selects the runs that belong to a search. */
export interface Scope {
  /**
   * Whether a run may add this deviation to `plan`. `place` describes the alternative and the state
   * in which it occurs, and is computed only on demand.
   */
  admits(plan: Plan, alternative: Alternative, place: () => string): boolean;
  /**
   * How far the plan has advanced through the deviations that the scope prescribes. Runs at
   * different stages continue differently, so they must not prune each other.
   */
  stageOf(plan: Plan): number;
}

export interface Offer<T> {
  /** The planned alternative, or undefined for the default. */
  readonly chosen: T | undefined;
  /**
   * Adds a further run to the search for each alternative that `isWanted` accepts, at most once for
   * each.
   */
  fork(isWanted: (alternative: T) => boolean): void;
}

export const TOKEN = /^r(?:-\d+\.[0-9a-f]{6})*$/;

export function tokenOf({ before, at, pick, label }: Plan): string {
  if (before === null) return 'r';
  return `${tokenOf(before)}-${at}.${typeof pick === 'string' ? pick : idOf(pick, label)}`;
}

export function planOf(token: string): Plan {
  let plan = NO_FAULTS;
  for (const deviation of token.split('-').slice(1)) {
    const [at, pick = ''] = deviation.split('.');
    plan = { ...NO_FAULTS, before: plan, at: Number(at), pick };
  }
  return plan;
}

function idOf(index: number, label: string): string {
  return hashOf(`${index} ${label}`).slice(0, 6);
}

export class Choices {
  readonly plan: Plan;
  /** The plans that continue this one with one more deviation. */
  readonly forks: Plan[] = [];
  /**
   * For each deviation taken, its alternative and the state in which it occurred. The quick search
   * and the full simulation describe these in the same way.
   */
  readonly places: string[] = [];
  /** The names of the faults and choices that were taken. */
  readonly names: string[] = [];
  /** A checksum of all moves so far. Equal plans must lead to equal digests. */
  digest = 0;
  readonly #scope: Scope;
  readonly #situation: () => string;
  /**
   * The planned deviations that have not been taken yet, as a stack whose last element is the next
   * one.
   */
  readonly #ahead: Plan[] = [];
  #count = 0;
  #hasDiverged = false;

  /** `situation` describes the state of the run at a decision. */
  constructor(plan: Plan, scope: Scope, situation: () => string) {
    this.plan = plan;
    this.#scope = scope;
    this.#situation = situation;
    for (let each = plan; each.before; each = each.before) this.#ahead.push(each);
  }

  /** Whether all planned deviations have been taken. */
  get isPastPlan(): boolean {
    return this.#ahead.length === 0;
  }

  get isReplay(): boolean {
    return typeof this.plan.pick === 'string';
  }

  /** Mixes `hash`, a result of `hashOf`, into the digest. */
  observe(hash: string): void {
    this.digest = (Math.imul(this.digest, 31) + Number.parseInt(hash.slice(0, 7), 16)) | 0;
  }

  /** Returns the planned alternative, or undefined for the default. */
  choose<T extends Alternative>(list: () => readonly T[]): T | undefined {
    const at = this.#count++;
    const next = this.#ahead.at(-1);
    if (next === undefined) return void this.forks.push(...this.#forksAt(at, list()));
    if (next.at !== at) return undefined;
    const chosen = this.#take(next, list());
    if (chosen !== undefined) return chosen;
    this.#ahead.pop();
    this.#hasDiverged = true;
    return undefined;
  }

  /**
   * Like `choose`, for alternatives that may turn out not to matter: the search tries only those
   * that `fork` selects later. The decision shares its number with the next one, so that it does
   * not shift the numbers in replay tokens.
   */
  offer<T extends Alternative>(alternatives: readonly T[]): Offer<T> {
    const next = this.#ahead.at(-1);
    const unused = new Set(next === undefined ? this.#forksAt(this.#count, alternatives) : []);
    return {
      chosen: next?.at === this.#count ? this.#take(next, alternatives) : undefined,
      fork: (isWanted) => {
        for (const plan of unused) {
          if (!alternatives.some((each, pick) => pick === plan.pick && isWanted(each))) continue;
          unused.delete(plan);
          this.forks.push(plan);
        }
      },
    };
  }

  /**
   * Whether the run has followed its plan so far. This is a separate check because `choose` cannot
   * throw: the node and the fakes that call it would handle the exception as a failure of their
   * own.
   */
  hasFollowed(isOver: boolean): boolean {
    return !this.#hasDiverged && (this.isPastPlan || !isOver);
  }

  /** Takes the deviation `next`, if it is among the alternatives. */
  #take<T extends Alternative>(next: Plan, alternatives: readonly T[]): T | undefined {
    const index = alternatives.findIndex(({ label }, each) =>
      this.isReplay
        ? idOf(each, label) === next.pick
        : each === next.pick && label === next.label && this.digest === next.digest,
    );
    const chosen = alternatives[index];
    if (chosen === undefined) return undefined;
    this.#ahead.pop();
    this.places.push(this.#placeOf(index, chosen));
    if (chosen.cost) this.names.push(chosen.name);
    return chosen;
  }

  #forksAt(at: number, alternatives: readonly Alternative[]): Plan[] {
    const before = this.plan;
    return alternatives.flatMap((each, pick) => {
      if (!this.#scope.admits(before, each, () => this.#placeOf(pick, each))) return [];
      return {
        before,
        at,
        pick,
        label: each.label,
        deviations: before.deviations + 1,
        faults: before.faults + Number(each.cost === 'fault'),
        choices: before.choices + Number(each.cost === 'choice'),
        digest: this.digest,
      };
    });
  }

  #placeOf(index: number, { name }: Alternative): string {
    return `${index} ${name} ${this.#situation()}`;
  }
}
