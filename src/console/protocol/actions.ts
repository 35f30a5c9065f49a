/** The replies to actions, as the handler sends them to the browser. */
import type { FailureGroup, Fate } from '../../support/fates.ts';

/** Entities or dead letters that were counted together, and that one request acts on. */
export interface Batch {
  /** The cursor at which they were listed; null for the first batch. */
  readonly after: string | null;
  readonly keys: readonly string[];
  /** Those of `keys` whose steps wait for a permit. */
  readonly queued?: readonly string[];
  /** How many of `keys` are entities that have not finished. Missing for dead letters. */
  readonly unfinished?: number;
  /** Set if a halted entity in a sample of the batch has kept the output of a step. */
  readonly hasOutputs?: true;
  /** Set if the search for blocked entities may have missed some. */
  readonly isPartial?: true;
  readonly next: string | null;
}

/**
 * Splits batches so that all queued entities come first. If a running one were cancelled before
 * them, its permit would start the next queued one.
 */
export function queuedFirst(batches: readonly Batch[]): Batch[] {
  const first = batches.map((batch) => ({ ...batch, keys: batch.queued ?? [] }));
  const rest = batches.map((batch) => ({
    ...batch,
    keys: batch.keys.filter((key) => !batch.queued?.includes(key)),
  }));
  return [...first, ...rest].filter(({ keys }) => keys.length > 0);
}

const MAX_CAUSES = 10;

/** Adds up the groups of two batches, and keeps the largest. */
export function sumOfCauses(a: readonly FailureGroup[], b: readonly FailureGroup[]) {
  const causes = new Map(a.map((each) => [each.cause, each]));
  for (const each of b) {
    const known = causes.get(each.cause);
    causes.set(each.cause, known ? { ...known, count: known.count + each.count } : each);
  }
  return [...causes.values()].sort((x, y) => y.count - x.count).slice(0, MAX_CAUSES);
}

export interface BatchResult {
  readonly done: number;
  readonly noEffect: number;
  readonly failed: number;
  /**
   * How many entities were counted, but had stopped matching the filter by the time they were
   * reached.
   */
  readonly unmatched: number;
  /** How many of the `noEffect` jobs a newer input has superseded. Missing if there are none. */
  readonly superseded?: number;
  /**
   * How many of the `done` entities have accepted `cancel` while their step continues. Missing if
   * there are none.
   */
  readonly continuing?: number;
  /**
   * How many of the `done` entities could not be read after their `cancel`. Missing if there are
   * none.
   */
  readonly unchecked?: number;
  /** After an action that resumes entities: the keys whose outcomes the browser then asks for. */
  readonly resumed?: readonly string[];
  readonly causes: readonly FailureGroup[];
}

export interface Outcome {
  /** Why the action changed nothing. Missing if it had an effect. */
  readonly noEffect?: string;
  /** What the user must know about an action that has had its effect. */
  readonly remark?: string;
  /** What has become of the entity, after an action that resumes it. */
  readonly fate?: Fate;
}

export interface Fates {
  /** The fate of each key of the request, in the same order. */
  readonly fates: readonly Fate[];
  /** The causes of those that are halted. */
  readonly halts: readonly FailureGroup[];
}

interface Difference {
  readonly path: string;
  readonly from: unknown;
  readonly to: unknown;
  readonly lostTypes?: readonly string[];
}

/** The part of a `RepairPlan` that the browser shows. */
export interface Plan {
  readonly stamp: string;
  readonly differences: readonly Difference[];
  readonly migration?: readonly Difference[];
  readonly invocations: readonly {
    readonly name: string;
    readonly part: string;
    readonly value: unknown;
    readonly isChanged: boolean;
    readonly doubt: string | null;
    readonly key: { readonly value: string; readonly isNew: boolean } | null;
  }[];
  readonly moreEvents: number;
}
