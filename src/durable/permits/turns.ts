/**
 * The rules for turns, an optimisation that saves writes to a limit's shared row in the store (the
 * ledger).
 *
 * A turn is a short period that begins whenever a node reads or writes the ledger. During a turn,
 * the node passes each released permit directly to its next waiting attempt. It never holds more
 * permits than its entry in the ledger says, so it need not write the ledger. It does not read the
 * ledger either, so turns are allowed only for limits that count nothing but running attempts.
 *
 * A member is a node with an entry in the ledger. Its share is the limit's concurrency divided by
 * the number of members.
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
   * True if the node has given up its equal share of the limit in favour of other nodes. It then
   * reuses a permit only for `turnMs` after the ledger granted it, so that every permit is soon
   * offered to the other nodes again.
   */
  readonly yieldsShare: boolean;
}

/**
 * Whether `perNode` is the limit's only restriction. Nodes do not compete for the permits of such a
 * limit, so each node can apply groups and priorities to its own queue alone.
 */
export function hasOnlyPerNode(limit: AnyLimit): boolean {
  const { perNode, concurrency, rate, perGroup, groupRate, pauseOnRetryAfter } = limit;
  return (
    perNode !== undefined && !(concurrency ?? rate ?? perGroup ?? groupRate ?? pauseOnRetryAfter)
  );
}

/**
 * Whether the step forbids turns, because it has a rule that the ledger must apply to each start on
 * any node: a rate, `pauseOnRetryAfter`, a group or a priority. A group or a priority does not
 * forbid them if the step has a fixed limit whose only restriction is `perNode`.
 */
export function forbidsTurns({ limit, group, priority = 0 }: StepRules): boolean {
  if (group !== undefined || priority !== 0)
    return typeof limit !== 'object' || !hasOnlyPerNode(limit);
  return (
    typeof limit === 'object' && Boolean(limit.rate ?? limit.groupRate ?? limit.pauseOnRetryAfter)
  );
}

/**
 * Whether nodes may reuse permits without a write: the limit is not paused, every member allows
 * turns, and the members hold no more permits than the limit has. They can hold too many after a
 * node lowers `concurrency`, or returns from an outage.
 */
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

/**
 * The other members that wait for permits, except those that have not written the ledger lately,
 * which `allocate` skips too.
 */
function waitingBeside(own: Report, members: readonly Member[]): readonly Member[] {
  return members.filter(
    ({ id, wants, silentMs }) =>
      id !== own.id && wants.length > 0 && silentMs < PERMITS.unresponsiveMs,
  );
}

/** The other members that wait for permits and hold fewer than their equal share of the limit. */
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
 * Whether this member gives up its equal share of the limit. It does so if it is draining a large
 * backlog, while another member with few steps already holds its own share and waits for more.
 * Otherwise a steady service that needs more than its share would fall further behind for as long
 * as the backlog lasts.
 *
 * In all other cases members keep their shares, which saves most writes of the ledger and keeps
 * long attempts from taking all permits away from short ones. In particular, a member whose queue
 * is not draining may itself be a steady service, which would never catch up without its share.
 */
function yieldsShare(own: Report, members: readonly Member[], isDraining: boolean): boolean {
  const capacity = capacityOf(members);
  if (!isDraining || !isBacklogged(own, capacity)) return false;
  const share = shareOf(members);
  const most = PERMITS.maxYieldedPart * capacity;
  return waitingBeside(own, members).some(
    (each) => heldBy(each) >= share && heldBy(each) < most && fitsLimit(each, capacity),
  );
}

/**
 * The most permits that all members may hold together. `perGroup` bounds that too: a limit with
 * that option allows turns only for steps without a `group`, so all attempts are in the same group.
 */
function capacityOf(members: readonly Member[]): number {
  const rules = members.flatMap((member) => member.rules);
  return Math.min(lowest(rules, 'concurrency'), lowest(rules, 'perGroup'));
}

/**
 * Returns the turn that begins for the member `id` after it has read or written the ledger, or null
 * if it may not reuse permits. `granted` is the number of new permits that it got from that write.
 * The turn counts from when the statement was sent, so that it ends within `turnMs` of any later
 * write by another node.
 */
export function turnOf(
  id: number,
  { ledger, time, sentAt }: Sight,
  granted: number,
  isDraining = false,
): Turn | null {
  const own = ledger.members.find((member) => member.id === id);
  // If a round trip to the store takes longer than a turn, the turn would be over before the read
  // that renews it has returned.
  const isSlow = time.latest - time.earliest >= PERMITS.turnMs;
  if (own === undefined || isSlow || !allowsTurns(ledger)) return null;
  const yields = yieldsShare(own, ledger.members, isDraining);
  const permits = yields ? heldBy(own) : Math.min(heldBy(own), mostKeptBy(own, ledger, granted));
  return { endsAt: sentAt + PERMITS.turnMs, permits, yieldsShare: yields };
}

/**
 * How many permits a member may keep reusing during a turn. Normally that is its equal share of the
 * limit. It keeps permits beyond that share only for the turn in which they were granted, so that
 * they rotate among the nodes through the ledger.
 *
 * A member that is below its share cannot rely on that rotation, because long attempts may hold
 * those extra permits. So while no permit is free, the other members keep at most one more permit
 * than that member holds, and none if it holds none. If they always kept none, they would fall
 * below their own shares, and force each other to write the ledger again.
 */
function mostKeptBy(own: Member, { members }: Ledger, granted: number): number {
  const short = freeOf(members) > 0 ? [] : shortBeside(own, members);
  if (short.length === 0) return granted > 0 ? heldBy(own) : shareOf(members);
  const fewest = Math.min(...short.map(heldBy));
  return Math.max(granted, fewest === 0 ? 0 : fewest + 1);
}

/**
 * How many more permits a member may request while turns are in use. While another member waits
 * below its equal share, this one requests nothing beyond its own share, since its writes to the
 * ledger would compete with those of that member. But a member with few steps does not hold back
 * for members that have a backlog, because they may be below their shares only to make room for it.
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
 * How long nodes may keep reusing permits after a write has replaced this ledger. It ignores
 * `allowsTurns`, because a node may still be in a turn that began with an earlier ledger.
 */
export function turnsLeftMs({ members }: Ledger): number {
  return members.some(({ takesTurns, held }) => takesTurns && held.length > 0) ? PERMITS.turnMs : 0;
}
