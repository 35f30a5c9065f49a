// An attempt of a `step` that resolves before its timeout and its hand-over deadline, under a held
// lease, is not repeated, unless the machine throws or its state cannot be stored.
//
// The rule uses the plan, and the replies of the store. It ignores the `signal` of an attempt: the
// plan says when the attempt resolves, so an engine cannot excuse a repetition by aborting first.
import { groupBy } from '../history.mjs';
import { WAY_MS } from '../weather.mjs';

/** The defaults that the manual states. The plans have no attempt that reaches its timeout. */
const HAND_OVER_MS = 5_000;
const HAND_OVER_DEADLINE_MS = HAND_OVER_MS / 2;
/** A node trusts its lease for this time after it has sent a renewal that the store confirms. */
const LEASE_TRUSTED_MS = 3_000;
/** In this time a working store takes a result: one statement may time out, and the next succeeds. */
const STORING_MS = 2_000;
/** Faults that keep a result from being stored. */
const OF_ALL_NODES = ['lock', 'outage', 'badStore'];
const OF_ONE_NODE = ['storeCut', 'lostReply', 'freeze'];

/** Returns how many attempts the rule has applied to, and how many of them have met a fault. */
export function judgeAttempts(facts, attempts) {
  const { diary, find } = facts;
  const counts = { attempts: attempts.length, judged: 0, judgedInFaults: 0 };
  for (const [id, runs] of groupBy(attempts, (attempt) => attempt.id)) {
    for (const [index, attempt] of runs.entries()) {
      const next = runs[index + 1];
      const storedBy = storableBy(diary, attempt);
      if (isExempt(facts, attempt, storedBy)) continue;
      const met = diary.faults.filter(({ from, to }) => from <= storedBy && to >= attempt.at);
      counts.judged += 1;
      if (met.length > 0) counts.judgedInFaults += 1;
      if (next === undefined) continue;
      const where = ({ process, at }) => `on ${process} at ${at}`;
      const faults = met.map(
        ({ type, node, from, to }) => `${type} of ${node} from ${from} to ${to}`,
      );
      const detail = `${id} of ${attempt.ms} ms ${where(attempt)} and ${where(next)}; ${faults}`;
      find('doubling', 'an attempt of a step was repeated needlessly', detail);
    }
  }
  return counts;
}

function isExempt({ diary, weather, history }, attempt, storedBy) {
  const isThrow = ({ type, at }) =>
    (type === 'boom' || type === 'overfill') && at >= attempt.at - WAY_MS && at <= storedBy;
  return (
    history.computed.some(isThrow) ||
    weather.mayBeHalted(history.entity, attempt.at, storedBy) ||
    weather.hasKill(attempt.at, storedBy, attempt.process) ||
    missesHandOver(diary, history.design.name, attempt, storedBy) ||
    !holdsLease(diary, attempt, storedBy)
  );
}

/** The time by which the node has had enough fault-free time to store the result of an attempt. */
function storableBy({ faults }, { node, at, ms }) {
  const isInTheWay = (fault) =>
    OF_ALL_NODES.includes(fault.type) || (OF_ONE_NODE.includes(fault.type) && fault.node === node);
  let freeFrom = at + ms;
  // The diary has the faults in the order of their beginning.
  for (const { from, to } of faults.filter(isInTheWay)) {
    if (from <= freeFrom + STORING_MS) freeFrom = Math.max(freeFrom, to);
  }
  return freeFrom + STORING_MS;
}

/**
 * Whether the attempt or its write outlasts the hand-over of a stop. Only a stop has a deadline,
 * whereas rebalancing has to wait for the attempt.
 */
function missesHandOver({ faults }, kind, attempt, storedBy) {
  const isStop = (fault) =>
    fault.process === attempt.process &&
    (fault.type === 'deploy' || (fault.type === 'handOver' && fault.kind === kind));
  return faults
    .filter((fault) => isStop(fault) && attempt.at < fault.from + HAND_OVER_MS)
    .some(
      ({ from }) =>
        attempt.at + attempt.ms >= from + HAND_OVER_DEADLINE_MS || storedBy > from + HAND_OVER_MS,
    );
}

/**
 * Whether each renewal of the lease was confirmed while the node could still trust the previous
 * one. A node that releases a lease which it still holds may not repeat an attempt for that reason.
 */
function holdsLease({ renewals, releases }, { process, at }, storedBy) {
  const life = renewals.findLast((each) => each.process === process && each.at <= at)?.life;
  const releasedAt = releases.find((each) => each.life === life)?.at ?? Number.POSITIVE_INFINITY;
  let trustedUntil = Number.NEGATIVE_INFINITY;
  for (const renewal of renewals.filter((each) => each.life === life)) {
    if (renewal.at > at && renewal.at >= trustedUntil) break;
    trustedUntil = Math.max(trustedUntil, renewal.sentAt + LEASE_TRUSTED_MS);
  }
  return trustedUntil > Math.max(at, Math.min(storedBy, releasedAt));
}
