/**
 * The shared state of one `limit()`, and the pure function by which a node updates it. Nodes
 * replace the ledger in the store by compare-and-swap, so it has no owner that could fail.
 *
 * A node always reports everything that it holds and wants, never a difference, and it takes
 * permits only through a write of its own. A lost or repeated write therefore leaks nothing.
 */
import { PERMITS } from '../../limits.ts';
import type { LimitOptions } from '../machine/limit.ts';

export type GroupCounts = readonly (readonly [group: string, count: number])[];

export interface Rules extends LimitOptions {
  readonly graceMs: number;
}

/** What a node reports about itself. */
export interface Report {
  /** Identifies the node in the ledger. It is random, and new for each run of the node. */
  readonly id: number;
  readonly node: string;
  /** The definitions of the limit that are in use on the node. All of them must hold. */
  readonly rules: readonly Rules[];
  /** The permits that count against `concurrency` and `perGroup`. */
  readonly held: GroupCounts;
  /**
   * The number of permits whose attempts are about to start or have only just started. They count
   * against the rate, but are not in `starts` yet.
   */
  readonly reserved: number;
  /** The number of attempts that have started on the node so far. */
  readonly starts: number;
  readonly wants: GroupCounts;
}

interface Member extends Report {
  /** How long ago this member last wrote the ledger, not counting outages of the store. */
  readonly silentMs: number;
}

export interface Ledger {
  /** The time of the last write, by the store's clock. */
  readonly at: number;
  /** The nodes that hold or want permits. The one that was served least recently comes first. */
  readonly members: readonly Member[];
  /** The groups that wait for permits. The one whose turn is next comes first. */
  readonly groups: readonly string[];
  /**
   * How many attempts started at each time, within the longest `perMs` of the limit's rates. The
   * oldest come first, and times are rounded up.
   */
  readonly starts: readonly (readonly [at: number, count: number])[];
}

export const EMPTY_LEDGER: Ledger = { at: 0, members: [], groups: [], starts: [] };

/** The store's current time lies between these bounds. */
export interface StoreTime {
  readonly earliest: number;
  readonly latest: number;
}

export interface Update {
  readonly ledger: Ledger;
  /** The group of each permit that the reporting node gets, if the ledger is stored. */
  readonly granted: readonly string[];
  /** The other nodes for which permits are free. */
  readonly entitled: readonly string[];
  /** The time in ms until a rate may allow another start; infinite without a rate. */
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
  const turns = allocate(all, groups, Math.min(rate.room - reserved, PERMITS.maxUnstarted));

  // Grant only the permits of the reporting node. The permits that were allocated to other nodes
  // stay free, and those nodes take them with their own writes.
  const granted = turns.filter(({ member }) => member.id === report.id).map(({ group }) => group);
  for (const group of granted) rotate(groups, group);
  const others = all.filter(({ id }) => id !== report.id);
  const own = { ...withGrants(report, granted), silentMs: 0 };
  const members = granted.length > 0 ? [...others, own] : all;
  const entitled = turns.filter(({ member }) => member.id !== report.id);
  // The ledger's time never goes back, unless the store's clock was set back. In that case `old.at`
  // is later than `time.latest`.
  const at = old.at > time.latest ? time.earliest : Math.max(old.at, time.earliest);
  return {
    ledger: { at, members: members.filter(isActive), groups: [...groups], starts },
    granted,
    entitled: [...new Set(entitled.map(({ member }) => member.node))],
    rateWaitMs: rate.waitMs,
  };
}

/** Whether the node holds or wants anything. Otherwise it leaves the ledger, and stops writing. */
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
 * Replaces the node's entry, and removes the members that have been silent for too long. `unlogged`
 * counts the starts to add to the ledger: the node's new ones, and those that a removed member may
 * have made.
 */
function withReport(old: Ledger, report: Report, time: StoreTime) {
  // Cap the time since the last write. A longer gap means that the store was unavailable, which
  // must not count as silence of any node.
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
 * How many more starts all rates allow now, and how long until the oldest start stops counting
 * against one of them.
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
 * Allocates at most `most` free permits. The groups take turns, and so do the nodes that want
 * permits for a group.
 */
function allocate(members: readonly Member[], rotation: ReadonlySet<string>, most: number) {
  const rules = members.flatMap((member) => member.rules);
  const held = heldByGroup(members);
  const perGroup = lowest(rules, 'perGroup');
  const free = Math.min(most, lowest(rules, 'concurrency') - sum([...held.values()]));
  // Skip nodes that have missed their heartbeats. They would not take their permits, and the others
  // would wait for them.
  const responsive = members.filter(({ silentMs }) => silentMs < PERMITS.unresponsiveMs);
  const takers = new Set(responsive.map((member) => ({ member, wants: new Map(member.wants) })));
  const groups = new Set(rotation);
  const turns: { readonly member: Member; readonly group: string }[] = [];
  // `rotate` moves a served group to the end of the set, so this loop visits it again.
  for (const group of groups) {
    if (turns.length >= free) break;
    const count = held.get(group) ?? 0;
    const taker = [...takers].find(({ wants }) => (wants.get(group) ?? 0) > 0);
    if (taker === undefined || count >= perGroup) continue;
    taker.wants.set(group, (taker.wants.get(group) ?? 0) - 1);
    held.set(group, count + 1);
    turns.push({ member: taker.member, group });
    rotate(takers, taker);
    rotate(groups, group);
  }
  return turns;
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
