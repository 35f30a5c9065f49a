/**
 * Announces this node's endpoints to one run of a peer, in batches. The next batch follows once the
 * peer has confirmed the last, so a slow peer gets only the latest notice of each endpoint.
 *
 * An endpoint is a message receiver that is not an actor, such as that of a mesh transport. To
 * announce it is to send the peer its number, its kind and its notice: the data that it publishes
 * to all nodes.
 */
import type { Timer } from '../../ports.ts';
import { SYSTEM_ACTOR } from '../../wire/data.ts';
import { sendAhead } from '../../wire/framing/pieces.ts';
import type { Association } from '../association/association.ts';
import { NodePart, type PartHost } from '../association/system.ts';
import type { SystemAsk } from '../association/system-messages.ts';
import { pieceBytes } from '../names/entry.ts';

/** The delay before retrying a message that found the outbox full, or got no reply. */
const RETRY_MS = 100;
/**
 * The most messages in a batch. Each kind of rooms has an endpoint, so a round trip for each would
 * outlast a stop on slow links. The limit is far below `FIXED.maxSystemAsks`.
 */
const MAX_BATCH = 100;
/** A pseudo-number in `#changed` that requests the list of all endpoints. No endpoint has it. */
const ALL = SYSTEM_ACTOR;

/**
 * What other nodes are sent about an endpoint (a message receiver that is not an actor): its type,
 * and the opaque data that it publishes.
 */
export interface Announcement {
  readonly kind: string;
  readonly notice: Uint8Array;
}

type Host = Pick<PartHost, 'ports' | 'limits'>;

export class Announcements extends NodePart<Host> {
  readonly #association: Association;
  /** The current endpoints of this node, by number. */
  readonly #announced: ReadonlyMap<number, Announcement>;
  /** Numbers of endpoints that still have to be announced to the peer. */
  readonly #changed: Set<number>;
  readonly #waiting = new Set<() => void>();
  #isSending = false;
  #retry: Timer = null;

  constructor(association: Association, node: Host, announced: ReadonlyMap<number, Announcement>) {
    super(node);
    this.#association = association;
    this.#announced = announced;
    this.#changed = new Set(announced.keys());
  }

  /** Schedules the announcement of an endpoint that is new, changed or gone. */
  changed(number: number): void {
    this.#changed.add(number);
    this.flush();
  }

  /** Announces everything again, with the full list, since the peer may have missed a removal. */
  resendAll(): void {
    this.#changed.add(ALL);
    for (const number of this.#announced.keys()) this.#changed.add(number);
    this.flush();
  }

  /** Calls back once the peer knows all endpoints or is gone. The returned function cancels. */
  whenDone(done: () => void): () => void {
    if (this.#association.isClosed || (!this.#isSending && this.#changed.size === 0)) done();
    else this.#waiting.add(done);
    return () => void this.#waiting.delete(done);
  }

  flush(): void {
    if (!this.#isSending && this.#changed.size > 0) void this.#flush();
  }

  /** Gives up the announcements, because the peer is gone or this node stops. */
  close(): void {
    this.node.ports.clock.clearTimeout(this.#retry);
    this.#changed.clear();
    this.#done();
  }

  async #flush(): Promise<void> {
    this.node.ports.clock.clearTimeout(this.#retry);
    this.#isSending = true;
    while (this.#changed.size > 0) {
      const confirmed = await Promise.all(this.#sendBatch());
      if (confirmed.includes(false)) break;
    }
    this.#isSending = false;
    if (this.#association.isClosed) return this.close();
    if (this.#changed.size === 0) return this.#done();
    this.#retry = this.node.ports.clock.setTimeout(() => this.flush(), RETRY_MS);
  }

  #done(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const done of waiting) done();
  }

  /** A batch ends early at a busy outbox, so that large notices leave room for other messages. */
  #sendBatch(): Promise<boolean>[] {
    const sent: Promise<boolean>[] = [];
    for (const number of [...this.#changed].slice(0, MAX_BATCH)) {
      this.#changed.delete(number);
      sent.push(this.#sendChange(number));
      if (this.#association.outbox?.isBusy) break;
    }
    return sent;
  }

  /** Resolves to whether the peer has confirmed the change. Otherwise it is scheduled again. */
  async #sendChange(number: number): Promise<boolean> {
    try {
      await this.#association.askSystem(this.#messageAbout(number));
      return true;
    } catch {
      this.#changed.add(number);
      return false;
    }
  }

  /** Builds the announcement. A large notice is sent ahead in chunks, except for the last one. */
  #messageAbout(number: number): SystemAsk {
    if (number === ALL) return ['station.only', ...this.#announced.keys()];
    const announcement = this.#announced.get(number);
    if (announcement === undefined) return ['station.gone', number];
    const bytes = pieceBytes(this.node.limits.maxMessageBytes);
    const { at, last } = sendAhead(announcement.notice, bytes, (from, piece) =>
      this.#association.sendToSystem(['station.piece', from, piece]),
    );
    return ['station', number, announcement.kind, at, last];
  }
}
