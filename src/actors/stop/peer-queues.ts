/**
 * Lets the queued one-way messages between a stopping node and its peers arrive, because they have
 * no reply that could report their loss. A peer sends a marker behind those that it has queued.
 */
import type { DataPlaneHost } from '../../node/session/data-plane.ts';
import type { Association } from '../association/association.ts';
import { NodePart, type PartHost, type SendHandlers } from '../association/system.ts';
import { type Drain, POLL_MS } from './drain.ts';
import type { WorkSource } from './work-source.ts';

/**
 * A link on which nothing has moved for this long has no queue, or its peer is frozen. Polls are
 * counted instead of time, so that a pause of this process does not look like one of the peer.
 */
const STILL_MS = 1_000;

interface QueuesHost extends Pick<PartHost, 'retryQueue'> {
  readonly host: Pick<DataPlaneHost, 'isSuspect' | 'lastReceivedAt'>;
  readonly drain: Drain;
  readonly hasActors: boolean;
  readonly hasActorsBesidesReplicas: boolean;
  readonly loopback: Association;
  linked(): Iterable<Association>;
}

/** A queue that is watched, with the last value that has shown its progress. */
interface Watch {
  seen: number | undefined;
  stillMs: number;
  hasMoved?: true;
}

export class PeerQueues extends NodePart<QueuesHost> {
  /** The peers whose latest marker has not arrived, by the time of their last record. */
  readonly #incoming = new Map<Association, Watch>();
  /** The peers to which this node's last messages wait, by the bytes of those. */
  readonly #outgoing = new Map<Association, Watch>();
  #marker = 0;

  readonly sends = {
    'queue.mark': ([marker], from) => {
      if (typeof marker === 'number')
        this.node.retryQueue.sendToSystem(from, ['queue.marker', marker]);
    },
    'queue.marker': ([marker], from) => {
      if (marker === this.#marker) this.#incoming.delete(from);
    },
  } satisfies SendHandlers;

  readonly sources: readonly WorkSource[] = [
    {
      stage: 'work',
      name: 'nodes whose queued messages have not all arrived',
      refuse: () => this.askForMarkers(),
      poll: () => this.#poll(),
      isAwaited: () => this.awaitsMarkers || this.#hasOwnMessages,
      beforeHooks: () => [],
      // A marker may only be late, so the warning counts a peer only if it has kept sending.
      count: () => this.#moving(this.#incoming).filter(({ hasMoved }) => hasMoved).length,
    },
    {
      // What is still queued at the goodbye is reported as dead letters.
      stage: 'replies',
      isAwaited: () => {
        const waiting = [...this.node.linked()].filter(({ outbox }) => outbox?.hasRest);
        for (const peer of this.#outgoing.keys())
          if (!waiting.includes(peer)) this.#outgoing.delete(peer);
        for (const peer of waiting)
          this.#outgoing.getOrInsert(peer, this.#watch(peer, peer.outbox?.queuedBytes));
        return this.#moving(this.#outgoing).length > 0;
      },
    },
  ];

  get awaitsMarkers(): boolean {
    return this.#moving(this.#incoming).length > 0;
  }

  get #hasOwnMessages(): boolean {
    return this.node.hasActors && this.node.loopback.outbox?.isEmpty === false;
  }

  /** Call it in a stop, once the peers can know that they should send no more messages. */
  askForMarkers(): void {
    const { hasActorsBesidesReplicas, host } = this.node;
    if (!hasActorsBesidesReplicas) return;
    this.#marker += 1;
    for (const peer of this.node.linked()) {
      // Until 2.0.0 is gone: it sends no marker.
      if (peer.wire < 3) continue;
      this.#incoming.getOrInsert(peer, this.#watch(peer, host.lastReceivedAt(peer.nodeId)));
      this.resync(peer);
    }
  }

  resync(peer: Association): void {
    if (this.#incoming.has(peer))
      this.node.retryQueue.sendToSystem(peer, ['queue.mark', this.#marker]);
  }

  lost(peer: Association): void {
    this.#incoming.delete(peer);
  }

  #watch({ nodeId }: Association, seen: number | undefined): Watch {
    return { seen, stillMs: this.node.host.isSuspect(nodeId) ? STILL_MS : 0 };
  }

  #poll(): void {
    const note = (watch: Watch, seen: number | undefined, hasMoved: boolean) =>
      Object.assign(
        watch,
        { seen },
        hasMoved ? { hasMoved, stillMs: 0 } : { stillMs: watch.stillMs + POLL_MS },
      );
    for (const [{ nodeId }, watch] of this.#incoming) {
      const receivedAt = this.node.host.lastReceivedAt(nodeId);
      note(watch, receivedAt, receivedAt !== watch.seen);
    }
    for (const [{ outbox }, watch] of this.#outgoing) {
      const bytes = outbox?.queuedBytes ?? 0;
      note(watch, bytes, bytes < (watch.seen ?? 0));
    }
  }

  #moving(watches: ReadonlyMap<Association, Watch>): Watch[] {
    // A frozen peer must not use up a short limit.
    const limitMs = Math.min(STILL_MS, this.node.drain.plan.limitMs / 4);
    return [...watches.values()].filter(({ stillMs }) => stillMs < limitMs);
  }
}
