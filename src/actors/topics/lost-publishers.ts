/**
 * Reports gaps (possibly missed messages of topics) for publishers to which this node was never
 * connected.
 *
 * A script may join the cluster, publish and stop before some node has connected to it. That node
 * cannot detect the loss by counting messages. So each node that loses a publisher sends a notice
 * to its peers, and a peer that was never connected to that run of the publisher reports a gap. A
 * node that leaves sends a notice for each of its publishers, because it cannot do so later.
 *
 * A peer that is known to have met the publisher gets no notice, since it would ignore it.
 * Otherwise each stop of a publisher would send a message in both directions of every link.
 */
import { TOPICS } from '../../limits/topics.ts';
import type { DataPlaneHost } from '../../node/session/data-plane.ts';
import { oncePerTurn, pauseBefore } from '../../support/planned.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import type { Association } from '../association/association.ts';
import { isSent } from '../association/retry-queue.ts';
import {
  NodePart,
  type PartHost,
  type SendHandlers,
  type SystemPart,
} from '../association/system.ts';
import type { TopicSubscribers } from './subscribers.ts';

interface NoticeHost extends Pick<PartHost, 'ports' | 'self'> {
  readonly host: Pick<DataPlaneHost, 'hasMet' | 'isLeaving'>;
  readonly isGuest: boolean;
  readonly topicSubscribers: TopicSubscribers;
}

/** A peer's position among the notices, which are numbered from 0. */
interface Cursor {
  /** The first notice since the peer has connected. Earlier losses do not concern it. */
  readonly first: number;
  next: number;
}

/** The length of a uid, with room for later releases. It bounds what a peer can make us store. */
const MAX_UID_LENGTH = 64;

export class LostPublishers extends NodePart<NoticeHost> implements SystemPart {
  readonly #peers = new Map<Association, Cursor>();
  readonly #connectedUids = new Set<string>();
  /** The latest notices. They are kept, because an outbox may be full or a link may lose them. */
  readonly #notices: (readonly [uid: string, count: number])[] = [];
  /** The number of the oldest notice that is kept. */
  #oldest = 0;
  /**
   * For recent runs of publishers, by uid: the number of messages for which a gap has already been
   * reported. It is infinite for a run to which this node was connected, since `TopicReceiver`
   * reports the gaps of such a run.
   */
  readonly #covered = new Map<string, number>();
  readonly #sendSoon = oncePerTurn(this.node.ports.clock, () => this.#sendAll());
  readonly #retry = pauseBefore(() => this.#sendAll(), this.node.ports.clock, TOPICS.retryMs);

  readonly sends = {
    'topic.lost': ([uid, count], from) => {
      if (!this.#peers.has(from)) return;
      if (uid !== null) {
        if (typeof uid !== 'string' || uid.length > MAX_UID_LENGTH) return;
        if (typeof count !== 'number' || !this.#isNews(uid, count)) return;
        this.#cover(uid, count);
      }
      // The gap names the sender of the notice instead of the publisher, because programs expect
      // the id of a node that they know.
      this.node.topicSubscribers.gap(from.nodeId);
    },
  } satisfies SendHandlers;

  met(association: Association): void {
    const { isGuest, self } = this.node;
    if (isGuest || association.isGuest || association.uid === self.uid) return;
    this.#peers.set(association, { first: this.#end, next: this.#end });
    this.#connectedUids.add(association.uid);
  }

  lost(association: Association): void {
    if (!this.#peers.delete(association)) return;
    this.#connectedUids.delete(association.uid);
    this.#cover(association.uid, Number.POSITIVE_INFINITY);
  }

  /** Notifies the peers that this node has lost a run that had published `count` messages. */
  report(uid: string, count: number): void {
    if (count === 0 || this.node.isGuest || this.node.host.isLeaving()) return;
    if (this.#notices.push([uid, count]) > TOPICS.maxNotices) {
      this.#notices.shift();
      this.#oldest += 1;
    }
    this.#sendSoon();
  }

  /** Like `report`, but sends the notice at once, so that it precedes this node's goodbye. */
  reportNow(uid: string, count: number): void {
    if (uid !== this.node.self.uid) this.report(uid, count);
    this.#sendAll();
  }

  resync(association: Association): void {
    const cursor = this.#peers.get(association);
    if (cursor === undefined) return;
    cursor.next = Math.min(cursor.next, Math.max(cursor.first, this.#oldest));
    this.#send(association, cursor);
  }

  stopped(): void {
    this.#peers.clear();
    this.#connectedUids.clear();
    this.#retry.stop();
  }

  get #end(): number {
    return this.#oldest + this.#notices.length;
  }

  #isNews(uid: string, count: number): boolean {
    if (uid === this.node.self.uid || this.#connectedUids.has(uid)) return false;
    return count > (this.#covered.get(uid) ?? 0);
  }

  #cover(uid: string, count: number): void {
    this.#covered.delete(uid);
    const [oldest = ''] = this.#covered.set(uid, count).keys();
    if (this.#covered.size > TOPICS.maxLostRuns) this.#covered.delete(oldest);
  }

  #sendAll(): void {
    for (const [to, cursor] of this.#peers) this.#send(to, cursor);
  }

  #send(to: Association, cursor: Cursor): void {
    while (cursor.next < this.#end) {
      // One notice without a uid replaces all that were dropped while the outbox was full.
      const [uid, count] = this.#notices[cursor.next - this.#oldest] ?? [null, 0];
      const isNeeded = uid === null || !this.node.host.hasMet?.(to, uid);
      if (isNeeded && !isSent(to, SYSTEM_ACTOR, ['topic.lost', uid, count]))
        return this.#retry.plan();
      cursor.next = Math.max(cursor.next + 1, this.#oldest);
    }
  }
}
