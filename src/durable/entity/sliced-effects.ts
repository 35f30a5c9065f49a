/**
 * Runs the effects of a stored record in the time slices of the work line. It may pause between the
 * effects of two events.
 *
 * While effects wait, another node may take the entity over, and run them from the record. So they
 * start only while this node's lease is certainly valid, or soon after the store has confirmed that
 * this node owns the entity.
 */
import { LANE, type Lane } from '../../load/lanes.ts';
import type { WorkLine } from '../../load/work-line.ts';
import type { Clock } from '../../ports.ts';
import type { Execution } from '../executor/execution.ts';
import type { EntityParts } from './state/entity-parts.ts';

/**
 * If a write takes longer than this, another node may have taken the entity over meanwhile, and run
 * the effects that the new record lists. So after such a slow write, this node asks the store
 * whether it still owns the entity before it runs those effects.
 */
const CONFIRM_AFTER_MS = 1_500;

/** A time by both clocks, because the monotonic clock stops while the host is suspended. */
export interface Moment {
  readonly at: number;
  readonly wallAt: number;
}

export function momentOf(clock: Clock): Moment {
  return { at: clock.now(), wallAt: clock.wallNow() };
}

/** Whether a request that was sent at this moment still shows that this node owns the entity. */
export function isRecent({ at, wallAt }: Moment, clock: Clock): boolean {
  return Math.max(clock.now() - at, clock.wallNow() - wallAt) <= CONFIRM_AFTER_MS;
}

/**
 * Returns null if no effect is left. Otherwise returns a promise for the end of the rest, which
 * rejects as `record.confirm` does. `writtenAt` is when the write of the record was sent.
 */
export function runEffects(
  parts: EntityParts,
  execution: Execution,
  lane: Lane,
  writtenAt: Moment,
): Promise<void> | null {
  const { line } = parts.host;
  if (!line || !execution.hasEffectsToRun) return null;
  if (line.admits(lane)) line.measure(() => runPart(parts, line, execution));
  if (!execution.hasEffectsToRun) return null;
  const { lineBacklog } = parts.host;
  lineBacklog?.withEffects.add(execution);
  return runRest(parts, line, execution, lane, writtenAt).finally(() => {
    lineBacklog?.withEffects.delete(execution);
    lineBacklog?.halfDone.delete(execution);
  });
}

/** Calls `run` in its turn in the lane, or earlier if `parts.hurry` is called meanwhile. */
export function waitForThread(
  parts: EntityParts,
  line: WorkLine,
  lane: Lane,
  run: () => void,
): void {
  const kind = parts.assignment.kind.name;
  if (lane === LANE.asks) return line.add(lane, run, kind);
  let isWaiting = true;
  const runOnce = () => {
    if (!isWaiting) return;
    isWaiting = false;
    parts.hurry = undefined;
    run();
  };
  parts.hurry = () => {
    parts.hurry = undefined;
    line.add(LANE.asks, runOnce, kind);
  };
  line.add(lane, runOnce, kind);
}

async function runRest(
  parts: EntityParts,
  line: WorkLine,
  execution: Execution,
  lane: Lane,
  writtenAt: Moment,
): Promise<void> {
  const { lineBacklog } = parts.host;
  let confirmedAt = writtenAt;
  const runIfOwner = () => {
    const isOwner = isCertainOwner(parts, confirmedAt);
    if (isOwner && execution.hasEffectsToRun) runPart(parts, line, execution);
    return isOwner;
  };
  // A machine that is discarded meanwhile drops its effects, which ends this loop.
  while (execution.hasEffectsToRun) {
    // What a stop waits for must not queue behind steps, which can move to another node.
    const holdsStop = lineBacklog?.isOpen && lineBacklog.halfDone.has(execution);
    // The calls to a moving shard wait for its entities, so those must not queue behind others.
    const own = holdsStop || parts.isLeaving() ? LANE.asks : lane;
    const hasRun = await new Promise<boolean>((resolve) =>
      waitForThread(parts, line, own, () => resolve(Promise.try(runIfOwner))),
    );
    if (hasRun || !execution.hasEffectsToRun) continue;
    await parts.record.confirm();
    confirmedAt = momentOf(parts.host.clock);
  }
}

function runPart({ host, record }: EntityParts, line: WorkLine, execution: Execution): void {
  // Only an alert gauge needs the duration, so other effects spare two readings of the clock.
  const since = line.gauge.missedMs === null ? null : host.clock.now();
  execution.actUntil(() => line.isSpent);
  if (execution.hasEffectsToRun) host.lineBacklog?.halfDone.add(execution);
  if (since !== null) line.gauge.workedFor(record.id, host.clock.now() - since);
}

function isCertainOwner({ host }: EntityParts, confirmedAt: Moment): boolean {
  const { clock } = host;
  if (isRecent(confirmedAt, clock)) return true;
  // The lease is timed by the monotonic clock, so it shows nothing after a suspension of the host.
  const suspendedMs = clock.wallNow() - confirmedAt.wallAt - (clock.now() - confirmedAt.at);
  return suspendedMs <= CONFIRM_AFTER_MS && host.holdsLease?.() === true;
}
