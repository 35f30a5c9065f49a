// The circumstances in which the manual guarantees less: injected faults, and operations of users
// on a job.
import { HARSH, STALL } from '../plan/features.mjs';
import { partsOf, rootOf } from '../plan/jobs.mjs';

/** A fault can have effects this long after its end. */
const RECOVERY_MS = 30_000;
const STARTUP_MS = 1_000;
/**
 * The trips over a link until a new worker serves: eight for the handshake, two to find the
 * members, one for its announcement, and one to spare. Until then a call may fail as `not_served`
 * (docs/reference/entity-errors.md).
 */
const STARTUP_TRIPS = 12;
const LEAVE_TIMEOUT_MS = 7_000;

/** The commands that may abort a call, or discard its result. */
export const INTERRUPTIONS = ['retry', 'restart', 'resolve', 'giveUp', 'reopen', 'forget'];
export const COMMANDS = [...INTERRUPTIONS, 'useOutputs', 'retryFailed', 'runNow'];
/** The operations after which a key may have another run, or none. */
export const REPLACEMENTS = ['forget', 'recreate', 'rescan', 'reopen'];

export const endOf = (call) => call.endedAt ?? call.node.exitedAt;
export const isAlive = (node) => node.leftAt === Infinity;

export function faultsIn({ diary }, from, to, afterMs = RECOVERY_MS) {
  return diary.faults.filter(({ at, until }) => at <= to && from <= until + afterMs);
}

export function isHarsh(world, from = 0, to = Infinity) {
  return faultsIn(world, from, to).some(({ type }) => type === STALL || HARSH.includes(type));
}

/** Whether a shard may be waiting to move, which can take as long as its longest call. */
export function mayBeMoving(world, from, to) {
  return faultsIn(world, from, to, 120_000).length > 0;
}

/** Whether at some moment of this period no worker of the newest release was ready. */
export function lacksWorker({ diary, latencyMs }, from, to) {
  const startupMs = STARTUP_MS + STARTUP_TRIPS * latencyMs;
  const workers = diary.nodes.filter(({ isWorker }) => isWorker);
  const departures = workers.filter((node) => !isAlive(node)).map(({ leftAt }) => leftAt);
  return [from, ...departures.filter((at) => from <= at && at <= to)].some((at) => {
    const started = workers.filter(({ startedAt }) => startedAt + startupMs <= at);
    const newest = Math.max(...started.map(({ release }) => release));
    return !started.some(({ release, leftAt }) => release === newest && at < leftAt);
  });
}

export function isDisturbed(world, from, to) {
  return isHarsh(world, from, to) || lacksWorker(world, from, to);
}

/**
 * Whether a fault in this period may have lost the state of rooms. See docs/cluster/rooms.md, "What
 * is lost".
 */
export function mayLoseRooms(world, from, to) {
  const isFatal = ({ type }) => ['crash', 'power', 'freeze', 'cut'].includes(type);
  return faultsIn(world, from, to).some(isFatal) || lacksWorker(world, from, to);
}

/** Whether such a request may have reached the job or its family. A post can run at any time. */
export function isTouched({ diary }, id, types, from = 0, to = Infinity) {
  const root = rootOf(id);
  return diary.requests.some(
    (each) =>
      each.root === root &&
      types.includes(each.type) &&
      each.at <= to &&
      (each.inbox || each.endedAt >= from),
  );
}

/** A call on a stopping node gets `leaveTimeoutMs`, or half of `handOverMs` (docs/production/deploys.md). */
export function outlastsStop(call) {
  const { handOverMs } = call.kind.options;
  const graceMs = handOverMs === undefined ? LEAVE_TIMEOUT_MS : handOverMs / 2;
  return endOf(call) >= call.node.leftAt + graceMs - 100;
}

/** Whether anything has happened that may fail or halt this run. */
export function mayFail(world, id) {
  const isOwn = (call) => call.id === id || call.id.startsWith(`${id}/`);
  const isBad = (call) =>
    call.fate !== 'ok' || call.isLate || (call.part.options.atMostOnce && outlastsStop(call));
  const hasAtMostOnce = partsOf(world.plan).some(({ options }) => options.atMostOnce);
  return (
    world.diary.calls.some((call) => isOwn(call) && isBad(call)) ||
    (hasAtMostOnce && (isHarsh(world) || isTouched(world, id, COMMANDS))) ||
    isTouched(world, id, ['cancel', 'abort', 'resolve', 'giveUp', ...REPLACEMENTS])
  );
}
