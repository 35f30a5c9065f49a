/**
 * The rules for turns. Each sight of the ledger starts a turn, during which a node passes the
 * permits of its stored entry from one attempt to the next. It holds no more permits than that
 * entry says, so it need not write the ledger. It does not read the ledger either, so turns suit
 * only limits that count nothing but running attempts.
 */
import { PERMITS } from '../../limits/steps.ts';
import type { StepRules } from '../machine/attempts.ts';
import type { AnyLimit } from '../machine/limit.ts';
import { heldBy, type Ledger, lowest, type Member, type Report, sum } from './ledger-state.ts';
import type { Sight } from './stored-ledger.ts';

export interface Turn {
  /** On the monotonic clock. */
  readonly endsAt: number;
  /** The node reuses a released permit while it holds fewer than this. */
  readonly permits: number;
  /**
   * True if the node has given up its share. It then reuses a permit only for `turnMs` after the
   * ledger granted it, so that every permit is soon offered to the other nodes again.
   */
  readonly yieldsShare: boolean;
}

/** Nodes do not compete for the permits of such a limit, so each orders its own queue. */
export function hasOnlyPerNode(limit: AnyLimit): boolean {
  const { perNode, concurrency, rate, perGroup, groupRate, pauseOnRetryAfter } = limit;
  return (
    perNode !== undefined && !(concurrency ?? rate ?? perGroup ?? groupRate ?? pauseOnRetryAfter)
  );
}

/** Whether the step has a rule that the ledger must apply to each start on any node. */
export function forbidsTurns({ limit, group, priority = 0 }: StepRules): boolean {
  if (group !== undefined || priority !== 0)
    return typeof limit !== 'object' || !hasOnlyPerNode(limit);
  return (
    typeof limit === 'object' && Boolean(limit.rate ?? limit.groupRate ?? limit.pauseOnRetryAfter)
  );
}

/** Too many permits are held after a node lowers `concurrency`, or returns from an outage. */
export function allowsTurns({ members, pausedUntil }: Ledger): boolean {
  if (pausedUntil !== undefined || !members.every(({ takesTurns }) => takesTurns)) return false;
  return freeOf(members) >= 0;
}

/** Whether other members compete with the member `id` for permits. */
export function hasRivals(id: number, { members }: Ledger): boolean {
  return members.some((each) => each.id !== id) && Number.isFinite(capacityOf(members));
}

function freeOf(members: readonly Member[]): number {
  return capacityOf(members) - sum(members.map(heldBy));
}

function shareOf(members: readonly Member[]): number {
  return Math.floor(capacityOf(members) / members.length);
}

/** The other members that wait for permits, except those that `allocate` skips. */
function waitingBeside(own: Report, members: readonly Member[]): readonly Member[] {
  return members.filter(
    ({ id, wants, silentMs }) =>
      id !== own.id && wants.length > 0 && silentMs < PERMITS.unresponsiveMs,
  );
}

/** The other members that wait below their share. */
function shortBeside(own: Report, members: readonly Member[]): readonly Member[] {
  const share = shareOf(members);
  return waitingBeside(own, members).filter((each) => heldBy(each) < share);
}

/** Whether the whole limit could run all of the member's running and waiting steps at once. */
function fitsLimit(member: Report, capacity: number): boolean {
  return heldBy(member) + (member.queued ?? 0) <= capacity;
}

function isBacklogged({ queued = 0 }: Report, capacity: number): boolean {
  return queued > PERMITS.backlogRounds * capacity;
}

/**
 * A member that is draining a backlog gives up its share while a member with few steps holds its
 * own share and waits for more. Otherwise a steady service that needs more than its share would
 * fall further behind for as long as the backlog lasts.
 *
 * In all other cases members keep their shares, which saves most writes of the ledger and protects
 * short attempts from long ones. In particular, a member whose queue is not draining may itself be
 * a steady service, which would never catch up without its share.
 */
function yieldsShare(own: Report, members: readonly Member[], isDraining: boolean): boolean {
  const capacity = capacityOf(members);
  if (!isDraining || !isBacklogged(own, capacity)) return false;
  const share = shareOf(members);
  return waitingBeside(own, members).some(
    (each) => heldBy(each) >= share && fitsLimit(each, capacity),
  );
}

/** Steps that take turns under `perGroup` have no `group`, and so are all in one. */
function capacityOf(members: readonly Member[]): number {
  const rules = members.flatMap((member) => member.rules);
  return Math.min(lowest(rules, 'concurrency'), lowest(rules, 'perGroup'));
}

/**
 * The turn of the member `id`, to which the sight's statement has `granted` new permits. The turn
 * counts from before that statement, so that it ends within `turnMs` of any later write.
 */
export function turnOf(
  id: number,
  { ledger, time, sentAt }: Sight,
  granted: number,
  isDraining = false,
): Turn | null {
  const own = ledger.members.find((member) => member.id === id);
  // On so slow a store, a turn would be over before the read that renews it has returned.
  const isSlow = time.latest - time.earliest >= PERMITS.turnMs;
  if (own === undefined || isSlow || !allowsTurns(ledger)) return null;
  const yields = yieldsShare(own, ledger.members, isDraining);
  const permits = yields ? heldBy(own) : Math.min(heldBy(own), mostKeptBy(own, ledger, granted));
  return { endsAt: sentAt + PERMITS.turnMs, permits, yieldsShare: yields };
}

/**
 * A member keeps an equal share of the limit. The surplus goes round by swaps, and stays only for
 * the turn that a grant starts.
 *
 * Long attempts may hold the surplus, so a member below its share cannot wait for that. While no
 * permit is free, the others keep at most one more than it has, and none if it has none. If they
 * always kept none, they would fall below their own shares, and make each other swap again.
 */
function mostKeptBy(own: Member, { members }: Ledger, granted: number): number {
  const short = freeOf(members) > 0 ? [] : shortBeside(own, members);
  if (short.length === 0) return granted > 0 ? heldBy(own) : shareOf(members);
  const fewest = Math.min(...short.map(heldBy));
  return Math.max(granted, fewest === 0 ? 0 : fewest + 1);
}

/**
 * How many more permits a member that takes turns may request. It wants no surplus while another
 * is below its share, since its swaps would compete with those of that member. A member with few
 * steps does not hold back for members that have a backlog, because they may be below their shares
 * only to make room for it.
 */
export function mostWantedBy(own: Report, { members }: Ledger, isDraining = false): number {
  const short = shortBeside(own, members);
  if (short.length === 0 || yieldsShare(own, members, isDraining)) return Number.POSITIVE_INFINITY;
  const capacity = capacityOf(members);
  const goesFirst = fitsLimit(own, capacity) && short.every((each) => isBacklogged(each, capacity));
  return goesFirst ? Number.POSITIVE_INFINITY : shareOf(members) - heldBy(own);
}

/** The other nodes that could use a free permit, but want none because of `mostWantedBy`. */
export function nodesHoldingBack(id: number, ledger: Ledger): readonly string[] {
  const { members } = ledger;
  const free = freeOf(members);
  if (free === 0 || !Number.isFinite(free) || !allowsTurns(ledger)) return [];
  return members
    .filter((each) => each.id !== id && (each.queued ?? 0) > 0 && each.wants.length === 0)
    .filter((each) => heldBy(each) < lowest(each.rules, 'perNode'))
    .map(({ node }) => node);
}

/**
 * How long turns can outlast a write that replaces this ledger. It ignores `allowsTurns`, because
 * a node may not have seen the ledger yet.
 */
export function turnsLeftMs({ members }: Ledger): number {
  return members.some(({ takesTurns, held }) => takesTurns && held.length > 0) ? PERMITS.turnMs : 0;
}
