/**
 * The pure function by which a node updates the shared state of one `limit()`. Nodes replace the
 * ledger in the store by compare-and-swap, so it has no owner that could fail.
 *
 * A node always writes the totals of what it holds and wants, and never an increment. It also gets
 * permits only through its own writes. So a lost or repeated write cannot leak a permit.
 */

import { PERMITS } from '../../limits/steps.ts';
import type { Lane } from '../machine/ticket-queue.ts';
import { allocate } from './allocation.ts';
import { GroupRates } from './group-rates.ts';
import {
  graceMsOf,
  isActive,
  type Ledger,
  limitsConcurrency,
  limitsRate,
  type Member,
  merged,
  type Report,
  rotate,
  type StoreTime,
  sum,
} from './ledger-state.ts';
import { logStarts, rateRoom } from './rate-log.ts';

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
   * The time in milliseconds until a rate or the end of a pause may allow another start. It is
   * infinite without either.
   */
  readonly rateWaitMs: number;
}

/**
 * Computes the next ledger from the old one and this node's `report`, and the permits that this
 * node gets. A positive `pauseMs` pauses the limit for at least that long from now.
 */
export function updateLedger(old: Ledger, report: Report, time: StoreTime, pauseMs = 0): Update {
  const { members: all, unlogged } = withReport(old, report, time);
  const rates = all.flatMap(({ rules }) => rules.flatMap(({ rate }) => rate ?? []));
  const starts = logStarts(old.starts, unlogged, rates, time);
  const groupRates = GroupRates.after(old, all, time);
  const pause = pauseOf(old, pauseMs, time);
  const wanted = new Set(all.flatMap(({ wants }) => wants.map(([group]) => group)));
  const groups = new Set([...old.groups.filter((group) => wanted.has(group)), ...wanted]);
  const rate = rateRoom(starts, rates, time.earliest);
  const reserved = sum(all.map((member) => member.reserved));
  const room = pause ? 0 : Math.min(rate.room - reserved, PERMITS.maxUnstarted);
  const allocations = allocate(all, groups, room, groupRates);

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
  const ledger = { at, members: members.filter(isActive), groups: [...groups], starts };
  const groupWaitMs = groupRates.waitMs(report.wants.map(([group]) => group));
  return {
    ledger: { ...ledger, ...groupRates.stored, ...pause },
    granted,
    entitled: [...new Set(entitled.map(({ member }) => member.node))],
    rateWaitMs: pause ? pause.pausedUntil - time.earliest : Math.min(rate.waitMs, groupWaitMs),
  };
}

/** The ledger's fields for a pause, extended by `pauseMs`. Null if no pause is in effect. */
function pauseOf({ pausedUntil = 0, pausedBy }: Ledger, pauseMs: number, time: StoreTime) {
  const until = pauseMs > 0 ? time.latest + Math.ceil(pauseMs) : 0;
  if (until > pausedUntil) return { pausedUntil: until };
  return pausedUntil > time.earliest ? { pausedUntil, ...(pausedBy && { pausedBy }) } : null;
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

function withGrants(report: Report, granted: readonly string[]): Report {
  const { rules, held, reserved, reservedBy = [], wants, urgent } = report;
  const change = (by: number) => granted.map((group) => [group, by] as const);
  return {
    ...report,
    held: limitsConcurrency(rules) ? [...merged([...held, ...change(1)])] : held,
    reserved: limitsRate(rules) ? reserved + granted.length : reserved,
    wants: [...merged([...wants, ...change(-1)])],
    ...(rules.some(({ groupRate }) => groupRate) && {
      reservedBy: [...merged([...reservedBy, ...change(1)])],
    }),
    ...(urgent && { urgent: withoutGranted(urgent, granted) }),
  };
}

/**
 * Subtracts the granted permits from the node's prioritised requests (`urgent`). Each permit is
 * subtracted from the highest priority of its group, because the node's queue will give it to that
 * priority.
 */
function withoutGranted(urgent: readonly Lane[], granted: readonly string[]): readonly Lane[] {
  const left = merged(granted.map((group) => [group, 1]));
  return urgent.flatMap(([group, priority, count]) => {
    const taken = Math.min(count, left.get(group) ?? 0);
    left.set(group, (left.get(group) ?? 0) - taken);
    return taken < count ? [[group, priority, count - taken] as const] : [];
  });
}
