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
 * Subscriptions may precede `start`, and survive a restart. They emit only while the node is
 * `running`: a starting node buffers 1,000 messages for them, and reports further ones as a gap.
 */
export interface Topic<T = unknown> {
  /**
   * Sends a copy of the message to every connected node, whether or not it has a subscriber. Local
   * subscribers get their copy asynchronously. Values and sizes have the limits of a message to an
   * actor. Nodes of 0.6.0 and earlier ignore the message.
   *
   * It never waits. If `limits.maxDataQueueBytes` are queued for a node, that node gets a gap
   * instead, and this node warns with `CHARTMESH_TOPIC_OVERFLOW`. Asks use the same queue.
   *
   * In a stop, `connectedNodes$` emits its empty list, and actors run their cleanup, too late to
   * publish. Check there that `getStatus()` is `running`.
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
   * Emits the id of a node whose messages this node may have missed. A gap applies to all topics,
   * may be spurious, and may follow later messages of that node. It is reported:
   *
   * - when a replaced link, a full send queue or the publisher's stop has dropped messages;
   * - when this node connects to a node that has published before;
   * - when a node is lost without a goodbye, and again when it or its next run connects;
   * - after a restart of this node, for itself and for its former peers;
   * - when a peer loses a publisher that this node has never met. The gap has that peer's id.
   *
   * A graceful stop that has delivered all messages causes none. During an outage, a gap can take
   * until the node is reported as down. If a publisher stays unreachable for good, no further gap
   * reports its later messages, so give cached data an expiry.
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
