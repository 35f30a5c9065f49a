/**
 * The shared state of one `limit()`, and the pure function by which a node updates it. Nodes
 * replace the ledger in the store by compare-and-swap, so it has no owner that could fail.
 *
 * A node always writes the totals of what it holds and wants, and never an increment. It also gets
 * permits only through its own writes. So a lost or repeated write cannot leak a permit.
 */
import { PERMITS } from '../../limits/steps.ts';
import type { LimitOptions } from '../machine/limit.ts';

export type GroupCounts = readonly (readonly [group: string, count: number])[];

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
   * between nodes as during a deploy, all of them are enforced.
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
  /** The number of attempts that have started on the node so far. */
  readonly starts: number;
  readonly wants: GroupCounts;
}

interface Member extends Report {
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
   * The rate limit's log of recently started step attempts, as pairs of a time (rounded up) and a
   * count, oldest first. It reaches back as far as the longest window (`rate.perMs`) in use.
   */
  readonly starts: readonly (readonly [at: number, count: number])[];
}

export const EMPTY_LEDGER: Ledger = { at: 0, members: [], groups: [], starts: [] };

/** An estimate of the store's clock: its current time lies between these bounds. */
export interface StoreTime {
  readonly earliest: number;
  readonly latest: number;
}

export interface Update {
  readonly ledger: Ledger;
  /**
   * The permits that this node gets once the new ledger is stored. The list has one group name per
   * permit.
   */
  readonly granted: readonly string[];
  /** The ids of the other nodes that could take free permits now, and so should be notified. */
  readonly entitled: readonly string[];
  /**
   * The time in milliseconds until the rate limit may allow another start. It is infinite if there
   * is no rate limit.
   */
  readonly rateWaitMs: number;
}

const NO_LIMIT = Number.POSITIVE_INFINITY;

export function updateLedger(old: Ledger, report: Report, time: StoreTime): Update {
  const { members: all, unlogged } = withReport(old, report, time);
  const rules = all.flatMap((member) => member.rules);
  const starts = logStarts(old.starts, unlogged, rules, time);
  const wanted = new Set(all.flatMap(({ wants }) => wants.map(([group]) => group)));
  const groups = new Set([...old.groups.filter((group) => wanted.has(group)), ...wanted]);
  const rate = rateRoom(starts, rules, time.earliest);
  const reserved = sum(all.map((member) => member.reserved));
  const allocations = allocate(all, groups, Math.min(rate.room - reserved, PERMITS.maxUnstarted));

  // Grant only the permits of the reporting node. The permits that were allocated to other nodes
  // stay free, and those nodes take them with their own writes.
  const granted = allocations
    .filter(({ member }) => member.id === report.id)
    .map(({ group }) => group);
  for (const group of granted) rotate(groups, group);
  const others = all.filter(({ id }) => id !== report.id);
  const own = { ...withGrants(report, granted), silentMs: 0 };
  const members = granted.length > 0 ? [...others, own] : all;
  const entitled = allocations.filter(({ member }) => member.id !== report.id);
  // Choose the timestamp of this write. This node knows the store's clock only as a range, and uses
  // its lower bound, but no less than the previous write's timestamp (`old.at`). If even the upper
  // bound is before `old.at`, the store's clock was set back, so the timestamp goes back too.
  const at = old.at > time.latest ? time.earliest : Math.max(old.at, time.earliest);
  return {
    ledger: { at, members: members.filter(isActive), groups: [...groups], starts },
    granted,
    entitled: [...new Set(entitled.map(({ member }) => member.node))],
    rateWaitMs: rate.waitMs,
  };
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
  return rules.some(({ concurrency, perGroup }) => (concurrency ?? perGroup) !== undefined);
}

/** The number of permits that each group holds, summed over all nodes. */
export function heldByGroup(members: readonly Report[]): Map<string, number> {
  return merged(members.flatMap(({ held }) => held));
}

export function lowest(rules: readonly Rules[], name: 'concurrency' | 'perGroup'): number {
  return Math.min(...rules.map((each) => each[name] ?? NO_LIMIT));
}

/**
 * Replaces this node's entry with `report`, and removes the nodes that have not written for their
 * `graceMs`. Returns the new entries, and the number of step attempts to add to the rate limit's
 * log (`unlogged`). That number is the sum of:
 * - The attempts that this node has started since its last write.
 * - The `reserved` attempts of each removed node, which it may have started before it died.
 */
function withReport(old: Ledger, report: Report, time: StoreTime) {
  // Cap the time since the ledger's last write, which is added to each node's `silentMs`. Active
  // nodes write regularly, so a longer gap means that the store was unavailable. An outage must not
  // make the nodes look dead.
  const passedMs = Math.min(Math.max(0, time.earliest - old.at), PERMITS.maxGapMs);
  const own = { ...report, silentMs: 0 };
  const members: Member[] = [];
  let unlogged = 0;
  for (const member of old.members) {
    const silentMs = member.silentMs + passedMs;
    if (member.id === report.id) {
      members.push(own);
      unlogged += report.starts - member.starts;
    } else if (silentMs < graceMsOf(member)) members.push({ ...member, silentMs });
    else unlogged += member.reserved;
  }
  return { members: members.includes(own) ? members : [...members, own], unlogged };
}

function logStarts(
  old: Ledger['starts'],
  count: number,
  rules: readonly Rules[],
  { earliest, latest }: StoreTime,
): Ledger['starts'] {
  const windowMs = Math.max(0, ...rules.map(({ rate }) => rate?.perMs ?? 0));
  if (windowMs === 0) return [];
  const stepMs = Math.ceil(windowMs / PERMITS.windowSteps);
  const now = Math.ceil(latest / stepMs) * stepMs;
  const kept = old.filter(([at]) => at + windowMs > earliest);
  // Clamp the times to now, in case the store's clock was set back.
  const log = merged([...kept, [now, count] as const].map(([at, n]) => [Math.min(at, now), n]));
  return [...log];
}

/**
 * Applies the rate limits to the log of recently started attempts. Returns:
 * - `room`: how many more attempts may start now.
 * - `waitMs`: the time until the oldest start leaves a limit's window, which may make more room.
 */
function rateRoom(starts: Ledger['starts'], rules: readonly Rules[], now: number) {
  let [room, waitMs] = [NO_LIMIT, NO_LIMIT];
  for (const { rate } of rules) {
    if (rate === undefined) continue;
    const within = starts.filter(([at]) => at + rate.perMs > now);
    room = Math.min(room, rate.count - sum(within.map(([, count]) => count)));
    waitMs = Math.min(waitMs, (within[0]?.[0] ?? now) + rate.perMs - now);
  }
  return { room, waitMs };
}

/**
 * Distributes the free permits, but no more than `most`. The waiting groups (such as tenants) take
 * turns, round-robin. Within a group, the nodes that want permits take turns too.
 */
function allocate(members: readonly Member[], rotation: ReadonlySet<string>, most: number) {
  const rules = members.flatMap((member) => member.rules);
  const held = heldByGroup(members);
  const perGroup = lowest(rules, 'perGroup');
  const free = Math.min(most, lowest(rules, 'concurrency') - sum([...held.values()]));
  // An active node rewrites the ledger regularly. Skip the nodes that have not done so lately,
  // since they may be dead. They would never take the permits allocated to them, and the other
  // nodes would wait in vain.
  const responsive = members.filter(({ silentMs }) => silentMs < PERMITS.unresponsiveMs);
  const takers = new Set(responsive.map((member) => ({ member, wants: new Map(member.wants) })));
  const groups = new Set(rotation);
  const allocations: { readonly member: Member; readonly group: string }[] = [];
  // `rotate` moves a group that got a permit to the end of the set. A loop over a `Set` also visits
  // entries that are added while it runs, so the group comes up again after the others.
  for (const group of groups) {
    if (allocations.length >= free) break;
    const count = held.get(group) ?? 0;
    const taker = [...takers].find(({ wants }) => (wants.get(group) ?? 0) > 0);
    if (taker === undefined || count >= perGroup) continue;
    taker.wants.set(group, (taker.wants.get(group) ?? 0) - 1);
    held.set(group, count + 1);
    allocations.push({ member: taker.member, group });
    rotate(takers, taker);
    rotate(groups, group);
  }
  return allocations;
}

function withGrants(report: Report, granted: readonly string[]): Report {
  const { rules, held, reserved, wants } = report;
  const change = (by: number) => granted.map((group) => [group, by] as const);
  return {
    ...report,
    held: limitsConcurrency(rules) ? [...merged([...held, ...change(1)])] : held,
    reserved: rules.some(({ rate }) => rate) ? reserved + granted.length : reserved,
    wants: [...merged([...wants, ...change(-1)])],
  };
}

/** Adds up the counts of equal keys, and leaves out the sums that are zero or negative. */
export function merged<Key>(counts: readonly (readonly [Key, number])[]): Map<Key, number> {
  const sums = new Map<Key, number>();
  for (const [key, count] of counts) sums.set(key, (sums.get(key) ?? 0) + count);
  for (const [key, count] of sums) if (count <= 0) sums.delete(key);
  return sums;
}

function rotate<T>(set: Set<T>, served: T): void {
  set.delete(served);
  set.add(served);
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
