/**
 * The work for which a stopping node keeps accepting asks: promises of `waitUntil`, HTTP requests
 * and entities. No other node can register the names of its actors before it has left.
 */
import type { ActorNode } from '../actors/actor-node.ts';
import type { EntityMove } from '../actors/node-state.ts';
import { askMs } from '../actors/stop/deadlines.ts';
import { hasOpen, type OpenWork, type WorkSource } from '../actors/stop/work-source.ts';
import type { SignalStop } from '../system/signals.ts';

/** The share of the limit in which attempts start for work that may await their jobs. */
const AWAITED_ATTEMPTS_SHARE = 0.6;

export interface ProcessWork {
  /** Set if a signal stops the process. */
  readonly requests: SignalStop | undefined;
  /** Set if the node serves kinds. */
  readonly entities: EntityMove | undefined;
  /** What the node awaits once its running work has ended, such as the rest of that move. */
  readonly hooks: ReadonlySet<() => Promise<void>>;
}

export function processSources(node: ActorNode, work: ProcessWork): WorkSource[] {
  const { directory, owner, streams } = node;
  const { requests, entities } = work;
  const hasPromises = () => owner.promises.size > 0;
  const hasRequests = () => requests?.areRunning() === true;
  // An HTTP request may be reading a stream without a timeout.
  const endStreams = () => hasRequests() || streams.beginStop();
  // A promise that has outlasted one stop must not delay the stop of the next run.
  node.stops.add(() => owner.promises.clear());
  return [
    {
      stage: 'work',
      name: 'promises of `waitUntil`',
      count: () => owner.promises.size,
      // The work of a promise may need requests, such as one that cancels it.
      keepsOpen: hasPromises,
    },
    {
      stage: 'work',
      count: () => Number(hasRequests()),
      keepsOpen: (isBeforeDeadline) => isBeforeDeadline && hasRequests(),
      begin() {
        endStreams();
        directory.listsReplicas = hasPromises();
        if (entities || hasRequests()) directory.leaveSharedGroups();
        else directory.leaveGroups();
      },
      poll: endStreams,
    },
    ...handOver(node, work, () => hasPromises() || hasRequests()),
    ...(requests ? lateRequests(node, requests) : []),
  ];
}

function handOver(
  { drain, reporter }: ActorNode,
  { entities, hooks }: ProcessWork,
  hasCallers: () => boolean,
): WorkSource[] {
  /** `held` entities stay until the running work has ended, and `resting` ones start no attempt. */
  let state: 'waiting' | 'held' | 'resting' | 'moving' | 'gone' = entities ? 'waiting' : 'gone';
  let unfinished: number | undefined;
  let goneAt: number | undefined;
  const handOverMs = entities?.handOverMs ?? 0;
  const follow = async (moved: Promise<unknown>, isLast: boolean) => {
    state = 'moving';
    // A stop must finish even if the hand-over fails. The entities then move with the lease's end.
    await moved.catch((error: unknown) => reporter.bug(error));
    state = 'gone';
    goneAt ??= drain.elapsedMs;
    if (isLast) unfinished = 0;
    drain.checkNow?.();
  };
  const poll = () => {
    if (state === 'waiting' && !drain.hasBacklog) {
      const moved = entities?.begin();
      if (moved) void follow(moved, false);
      else state = 'held';
    }
    const { limitMs } = drain.plan;
    const awaitedMs = hasCallers() ? limitMs * AWAITED_ATTEMPTS_SHARE : 0;
    if (state !== 'held' || drain.hasBacklog) return;
    if (drain.elapsedMs < Math.max(limitMs - askMs(limitMs), awaitedMs)) return;
    state = 'resting';
    entities?.stopAttempts();
  };
  const begin = () => {
    unfinished = hooks.size;
    if (unfinished > 0) void follow(Promise.all([...hooks].map((hook) => hook())), true);
  };
  const count = () => unfinished ?? hooks.size;
  const keepsOpen = (isBeforeDeadline: boolean) =>
    state !== 'gone' && (isBeforeDeadline || drain.elapsedMs < handOverMs);
  /** A long hand-over has `handOverMs` from its last attempt, and then the last ask its timeout. */
  const extendsTo = () => {
    const { limitMs } = drain.plan;
    const acceptedUntil = Math.min(goneAt ?? (unfinished ? drain.elapsedMs : 0), handOverMs);
    const movingUntil = unfinished ? limitMs - askMs(limitMs) + handOverMs : 0;
    return Math.max(movingUntil, acceptedUntil + askMs(limitMs));
  };
  // The last writes of entities also get the time of the hooks.
  return [
    { stage: 'handOver', begin, poll, count, keepsOpen, extendsTo },
    { stage: 'close', count },
  ];
}

/** An HTTP/2 server closes only after the node's last calls, which may be requests to it. */
function lateRequests(
  { departures, drain, intake }: ActorNode,
  requests: SignalStop,
): WorkSource[] {
  let calls: OpenWork[] | undefined;
  let haveHooksHadTime = false;
  return [
    {
      stage: 'terminate',
      begin() {
        haveHooksHadTime = drain.leftMs > 0;
      },
      // A hook that hangs must not use up the time of those requests too.
      poll: () => haveHooksHadTime && drain.leftMs === 0 && requests.needNode(),
    },
    {
      stage: 'requests',
      begin() {
        calls = [...intake.openAsks(), ...departures.openWork()];
      },
      isAwaited: () => !calls || (drain.leftMs > 0 && hasOpen(calls)) || requests.needNode(),
    },
  ];
}
