/**
 * Receives the messages of topics, and detects gaps: it counts the messages of each publisher, and
 * compares that with the count that the publisher reports.
 */
import type { NodeId } from '../../membership/node-id.ts';
import type { Association } from '../association/association.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';
import type { LostPublishers } from './lost-publishers.ts';
import type { TopicSubscribers } from './subscribers.ts';

interface ReceiverHost extends Pick<PartHost, 'limits' | 'ports'> {
  readonly lostPublishers: LostPublishers;
  readonly topicSubscribers: TopicSubscribers;
}

interface Counts {
  /** The publisher's messages that were received, or reported as a gap. */
  received: number;
  /** The count in the publisher's goodbye. Null without a goodbye. */
  final: number | null;
}

export class TopicReceiver extends NodePart<ReceiverHost> implements SystemPart {
  readonly #publishers = new Map<Association, Counts>();
  /**
   * The last `maxNodes` nodes that were lost without a goodbye. Such a node may have kept
   * publishing, and if it restarts, its new run cannot report how many messages that were. So a gap
   * is reported when it reconnects.
   */
  readonly #absent = new Set<NodeId>();

  readonly sends = {
    topic: ([name, message], from) => {
      const counts = this.#publishers.get(from);
      if (counts === undefined) return;
      counts.received += 1;
      this.node.topicSubscribers.deliver(name, message, from.nodeId);
    },
    'topic.count': ([count], from) => {
      const counts = this.#publishers.get(from);
      if (counts === undefined || typeof count !== 'number' || count === counts.received) return;
      counts.received = count;
      this.node.topicSubscribers.gap(from.nodeId);
    },
  } satisfies SendHandlers;

  met(association: Association): void {
    if (association.isGuest) return;
    this.#publishers.set(association, { received: 0, final: null });
    if (this.#absent.delete(association.nodeId)) this.#gapAfterChange(association.nodeId);
  }

  /** Stores the count of a goodbye, which may overtake the messages on a replaced link. */
  expect(association: Association, final: number | null): void {
    const counts = this.#publishers.get(association);
    if (counts) counts.final = final;
  }

  lost(association: Association): void {
    const counts = this.#publishers.get(association);
    if (counts === undefined) return;
    this.#publishers.delete(association);
    this.node.lostPublishers.report(association.uid, counts.final ?? counts.received);
    if (counts.final !== counts.received) this.#gapAfterChange(association.nodeId);
    if (counts.final !== null) return;
    const [oldest] = this.#absent.add(association.nodeId);
    if (oldest && this.#absent.size > this.node.limits.maxNodes) this.#absent.delete(oldest);
  }

  /** Reports all publishers as lost, since this node may be the only one that has met some. */
  leaving(): void {
    for (const [{ uid }, { received }] of this.#publishers) {
      this.node.lostPublishers.reportNow(uid, received);
    }
  }

  /** A stopped node misses all messages. Its subscribers get these gaps after its next start. */
  stopped(): void {
    const connected = [...this.#publishers.keys()].map(({ nodeId }) => nodeId);
    for (const nodeId of [...connected, ...this.#absent]) this.#gapAfterChange(nodeId);
  }

  /** Defers the gap, so that no subscriber runs in the middle of a change of membership. */
  #gapAfterChange(from: NodeId): void {
    this.node.ports.clock.endOfTurn(() => this.node.topicSubscribers.gap(from));
  }
}
