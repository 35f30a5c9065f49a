import type { Observable } from 'rxjs';
import { checkName } from '../actors/naming.ts';
import { InvalidArgumentError } from '../errors/actors.ts';
import type { NodeId } from '../membership/node-id.ts';
import type { ClusterPorts } from './config/cluster-ports.ts';

/**
 * Publish and subscribe among the nodes of a cluster. Messages from one publisher arrive at most
 * once and in order. If any may have been lost, `gaps$` reports a gap. Nothing is stored or sent
 * again.
 *
 * You can subscribe before `start`, and subscriptions survive a restart of the node. They emit only
 * while the node is `running`: a starting node buffers 1,000 messages for them, and reports further
 * ones as a gap.
 */
export interface Topic<T = unknown> {
  /**
   * Sends a copy of the message to every connected node, whether or not it has a subscriber. Local
   * subscribers get their copy asynchronously. A message has the same limits on its values and size
   * as a message to an actor.
   *
   * The call returns immediately, without waiting for delivery. If `limits.maxDataQueueBytes` are
   * queued for a node, the message is dropped for that node, its `gaps$` reports the loss, and this
   * node warns with `CHARTMESH_TOPIC_OVERFLOW`. Asks to that node share this queue with the
   * messages of topics.
   *
   * During a stop, it is already too late to publish when `connectedNodes$` emits its empty list
   * and when actors run their cleanup. In such code, check that `getStatus()` is `running` before
   * you publish.
   *
   * @throws NotSerializableError, after which no node gets the message
   * @throws ClusterNotStartedError before the port is bound, and from the status `stopping` on
   */
  publish(message: T): void;
  /**
   * Emits the messages of all nodes, including this one. The messages of one node keep their order
   * across all topics; those of different nodes have no common order. The subscribers on a node
   * share one copy of a message, which is not validated against `T`.
   */
  readonly messages$: Observable<T>;
  /**
   * Emits the id of a node whose messages this node may have missed. A gap applies to all topics.
   * It may be reported although nothing was lost, and may arrive after newer messages from that
   * node. It is reported:
   *
   * - when a replaced link, a full send queue or the publisher's stop has dropped messages;
   * - when this node connects to a node that has published before;
   * - when a node disappears without a graceful stop, and again when it reconnects or restarts;
   * - after a restart of this node, once with its own id and once for each of its former peers;
   * - when a peer loses its connection to a publisher that this node has never been connected to.
   *   In that case, the id of the peer is emitted.
   *
   * A graceful stop that has delivered all messages causes no gap. During an outage, the gap may
   * not be reported until the publisher is reported as down. If a publisher stays unreachable for
   * good, no further gaps are reported for the messages that it publishes later, so give cached
   * data an expiry.
   */
  readonly gaps$: Observable<NodeId>;
}

export function topicOf<T>({ actors, isGuest }: ClusterPorts, name: string): Topic<T> {
  checkName(name);
  if (isGuest) {
    throw new InvalidArgumentError(
      'a guest cannot use topics, since it is not connected to all nodes. Use `Cluster.start`',
    );
  }
  return {
    publish: (message) => actors.running().topicPublisher.publish(name, message),
    messages$: actors.topicSubscribers.messagesOf(name) as Observable<T>,
    gaps$: actors.topicSubscribers.gaps$,
  };
}
