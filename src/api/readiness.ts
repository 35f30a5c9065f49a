/** Whether a node can serve now, for load balancers. */
import type { Actors, Obstacle } from '../actors/actors.ts';
import { waitingText } from '../inspect/diagnosis.ts';
import type { NodeLifecycle } from './node-lifecycle.ts';

export type UnreadyReason =
  | 'stopped'
  | 'starting'
  /** `stop` was called. The node still replies until it has sent its goodbye. */
  | 'stopping'
  /** The node can never run again: only a new process helps. */
  | 'broken'
  /** Other nodes refuse this node, it cannot reach those of its store, or a guest has no link. */
  | 'alone'
  | Obstacle['reason'];

export interface Readiness {
  readonly isReady: boolean;
  /** Null when the node is ready. */
  readonly reason: UnreadyReason | null;
  /** A human-readable reason. It contains no error messages, since those may reveal host names. */
  readonly detail: string | null;
}

const READY: Readiness = { isReady: true, reason: null, detail: null };

/** Ready without `stopOnSignals: true`. `healthHandler` recognizes this object by its identity. */
export const READY_DESPITE_SIGNALS: Readiness = { ...READY };

const DETAILS = {
  stopped: 'the node does not run',
  starting: 'the node is connecting to its seeds',
  stopping: 'the node is leaving the cluster',
  broken: 'the node has failed permanently: start a new process',
} as const;

export const STOPPING = unready('stopping', DETAILS.stopping);

export function readinessOf(lifecycle: NodeLifecycle, { listed, serving }: Actors): Readiness {
  const { isBroken, isLeaving, node, status } = lifecycle;
  if (isBroken) return unready('broken', DETAILS.broken);
  // A request that was accepted before the signal may check this.
  if (isLeaving) return lifecycle.servesRequests ? READY : STOPPING;
  const waiting = status === 'starting' && lifecycle.waiting;
  if (waiting) return unready('starting', `the node ${waitingText(waiting)}`);
  if (status !== 'running') return unready(status, DETAILS[status]);
  const membership = listed?.status;
  if (membership === 'joining')
    return unready('starting', 'the node is connecting to the nodes in its store');
  if (membership === 'apart')
    return unready('alone', 'live nodes of the store have no link to this node');
  if (!node || node.sessions.ofNodes.length === 0) {
    if (node?.config.isGuest) return unready('alone', 'the guest has no connection to a node');
    // An unreachable seed does not count: the first node of a cluster has no peer yet.
    const refusal = node?.seeds.refusal;
    if (refusal) return unready('alone', `other nodes refuse this node: ${refusal}`);
  }
  for (const { obstacle } of serving) {
    if (obstacle) return unready(obstacle.reason, obstacle.detail);
  }
  return lifecycle.stopsOnSignals ? READY : READY_DESPITE_SIGNALS;
}

function unready(reason: UnreadyReason, detail: string): Readiness {
  return { isReady: false, reason, detail };
}
