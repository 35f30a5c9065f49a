/** The shared state of one `limit()`, which the store keeps as one row: its ledger. */
import type { AnyLimit, LimitOptions } from '../machine/limit.ts';
import type { Lane } from '../machine/ticket-queue.ts';

/** Recently started attempts, as pairs of a time (rounded up) and a count, oldest first. */
export type Starts = readonly (readonly [at: number, count: number])[];

export type GroupCounts = readonly (readonly [group: string, count: number])[];

/**
 * The options of a limit. A limit with several `rate` windows is stored as one `Rules` object for
 * each window.
 */
export interface Rules extends LimitOptions {
  readonly graceMs: number;
}

/**
 * One node's entry in the ledger of a limit: the permits that it holds, and those that it wants.
 */
export interface Report {
  /** Identifies the node in the ledger. It is random, and new for each run of the node. */
  readonly id: number;
  readonly node: string;
  /**
   * The options with which the node's steps have defined this limit. Normally there is one set, but
   * several calls of `limit()` may use the same name. If the options differ, within a node or
   * between nodes as during a deploy, all of them are enforced. `perNode` binds only its node.
   */
  readonly rules: readonly Rules[];
  /**
   * How many permits the node holds for each group. A group is the string that a step's option
   * `group` returns, such as a tenant. The permits count against `concurrency` and `perGroup`.
   */
  readonly held: GroupCounts;
  /**
   * The number of this node's step attempts that are about to start or have only just started. They
   * are added to `starts` only later, so this field makes them count against the rate limit until
   * then.
   */
  readonly reserved: number;
  /** `reserved` for each group, if the limit has a `groupRate`. */
  readonly reservedBy?: GroupCounts;
  /** The number of attempts that have started on the node so far. */
  readonly starts: number;
  readonly wants: GroupCounts;
  /** The part of `wants` with a priority above 0, highest first. */
  readonly urgent?: readonly Lane[];
  /** The length of the node's queue, for operators. Entries that 0.2.0 has stored lack it. */
  readonly queued?: number;
  /**
   * Set while the node allows turns: short periods in which nodes reuse their permits without
   * writing the ledger (see `turns.ts`).
   */
  readonly takesTurns?: true;
}

export interface Member extends Report {
  /**
   * The time in milliseconds since the node of this entry last wrote the ledger. Outages of the
   * store are not counted.
   */
  readonly silentMs: number;
}

export interface Ledger {
  /** The time of the last write, by the store's clock. */
  readonly at: number;
  /**
   * The nodes that hold or want permits, in round-robin order: a node that gets a permit moves to
   * the end.
   */
  readonly members: readonly Member[];
  /** The groups (such as tenants) that wait for permits, in the order in which they get them. */
  readonly groups: readonly string[];
  /**
   * The log of recently started attempts, by which `rate` is enforced. It reaches back as far as
   * the longest window in use.
   */
  readonly starts: Starts;
  /**
   * For each group, the log of recently started attempts, by which `groupRate` is enforced. Absent
   * if all logs are empty.
   */
  readonly groupStarts?: readonly (readonly [group: string, starts: Starts])[];
  /** No attempt starts before this time, by the store's clock. */
  readonly pausedUntil?: number;
  /** The operator who has paused the limit. */
  readonly pausedBy?: string;
  /**
   * The limits that the steps of a kind have chosen from their input. Only the special row of
   * `chosen-limits.ts` has this field, and that row is otherwise an empty ledger.
   */
  readonly chosen?: readonly ChosenLimit[];
}

export interface ChosenLimit {
  readonly limit: AnyLimit;
  /** When a node last stored that a step has chosen the limit, by the store's clock. */
  readonly at: number;
}

export const EMPTY_LEDGER: Ledger = { at: 0, members: [], groups: [], starts: [] };

/** An estimate of the store's clock: its current time lies between these bounds. */
export interface StoreTime {
  readonly earliest: number;
  readonly latest: number;
}

/**
 * Whether the node holds or wants any permits. A node that does neither is removed from the ledger,
 * and stops writing it.
 */
export function isActive({ held, reserved, wants }: Report): boolean {
  return held.length + reserved + wants.length > 0;
}

export function graceMsOf({ rules }: Pick<Report, 'rules'>): number {
  return Math.max(...rules.map(({ graceMs }) => graceMs));
}

export function limitsConcurrency(rules: readonly Rules[]): boolean {
  return rules.some((each) => (each.concurrency ?? each.perNode ?? each.perGroup) !== undefined);
}

export function limitsRate(rules: readonly Rules[]): boolean {
  return rules.some(({ rate, groupRate }) => rate ?? groupRate);
}

export function heldBy({ held }: Report): number {
  return sum(held.map(([, count]) => count));
}

/** The number of permits that each group holds, summed over all nodes. */
export function heldByGroup(members: readonly Report[]): Map<string, number> {
  return merged(members.flatMap(({ held }) => held));
}

export function lowest(
  rules: readonly Rules[],
  name: 'concurrency' | 'perGroup' | 'perNode',
): number {
  return Math.min(...rules.map((each) => each[name] ?? Number.POSITIVE_INFINITY));
}

/** Adds up the counts of equal keys, and leaves out the sums that are zero or negative. */
export function merged<Key>(counts: readonly (readonly [Key, number])[]): Map<Key, number> {
  const sums = new Map<Key, number>();
  for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
  for (const [key, count] of sums) if (count <= 0) sums.delete(key);
  return sums;
}

/** Moves an entry to the end of a round-robin order. */
export function rotate<T>(set: Set<T>, served: T): void {
  set.delete(served);
  set.add(served);
}

export function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
