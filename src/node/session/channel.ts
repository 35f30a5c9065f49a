import { joined, lengthOf, piecesOf } from '../../codec/bytes.ts';
import type {
  Bytes,
  Clock,
  Collector,
  Counters,
  Link,
  LinkError,
  LinkHandlers,
  Timer,
} from '../../ports.ts';
import { FrameReader, type Shortcut } from '../../wire/framing/frame.ts';
import type { LinkSet } from './link-set.ts';

export interface ChannelOwner {
  /**
   * After `handOver` the body is valid only during the call. Return false to stop reading. The rest
   * of the chunk is then dropped.
   */
  frame(type: number, body: Uint8Array): boolean;
  readonly shortcut?: Shortcut;
  /** The received bytes are invalid. Close the link. */
  broken(detail: string): void;
  /** The network takes data again. */
  drain?(): void;
  closed(error: LinkError | null): void;
}

export interface ChannelHost {
  readonly clock: Clock;
  readonly counters: Counters;
  readonly collector?: Collector | undefined;
  readonly links: LinkSet;
  /** The time the peer has to close after this side has closed. */
  readonly closeTimeoutMs: number;
  /** Reading threw an error. This is a bug of this package, and costs only this link. */
  failed(error: unknown): void;
}

/** As long as bytes of a session still move, the close may take this many times as long. */
const MAX_CLOSE_TIMEOUTS = 30;

/** A link cut into frames. Its owner is first the handshake, then the session. */
export class Channel implements LinkHandlers {
  readonly link: Link;
  readonly #reader: FrameReader;
  readonly #host: ChannelHost;
  #owner: ChannelOwner;
  #linger: Timer = null;
  /** How many more times moving bytes extend the close. Never for a stranger. */
  #checksLeft = 1;
  /** How long the close goes on without moving bytes, if longer than `closeTimeoutMs`. */
  #graceMs = 0;
  #isHandedOver = false;
  #isClosed = false;
  #together: Uint8Array[] | null = null;
  #receivedBytes = 0;

  constructor(link: Link, limitBytes: number, host: ChannelHost, owner: ChannelOwner) {
    this.link = link;
    this.#reader = new FrameReader(limitBytes);
    this.#host = host;
    this.#owner = owner;
    host.links.add(link);
    link.open(this);
  }

  /** This method and the next three are only for the link. */
  data(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    this.#receivedBytes += chunk.length;
    this.#host.counters.add('bytes.in', chunk.length);
    const problem = this.#read(chunk);
    if (problem && !this.#isClosed) this.#owner.broken(problem);
    if (this.#isHandedOver) this.#host.collector?.received(chunk.length);
  }

  drain(): void {
    if (!this.#isClosed) this.#owner.drain?.();
  }

  closed(error: LinkError | null): void {
    this.#host.links.delete(this.link);
    this.#host.clock.clearTimeout(this.#linger);
    this.#checksLeft = 0;
    if (this.#isClosed) return;
    this.#isClosed = true;
    // The end may release data kept back until now, and reading this data may throw.
    try {
      this.#owner.closed(error);
    } catch (bug) {
      this.#host.failed(bug);
    }
  }

  #read(chunk: Uint8Array): string | null {
    try {
      return this.#reader.push(chunk, (type, body) => this.#frame(type, body));
    } catch (error) {
      this.#host.failed(error);
      return 'internal error';
    }
  }

  #frame(type: number, body: Uint8Array): boolean {
    if (this.#isClosed) return false;
    // A handshake keeps its frames for the proof.
    return this.#owner.frame(type, this.#isHandedOver ? body : new Uint8Array(body));
  }

  handOver(owner: ChannelOwner, limitBytes: number): void {
    this.#owner = owner;
    this.#reader.limitBytes = limitBytes;
    this.#reader.shortcut = owner.shortcut ?? null;
    this.#isHandedOver = true;
    this.#checksLeft = MAX_CLOSE_TIMEOUTS;
    this.link.keep();
  }

  /** Writes a frame. */
  write(bytes: Bytes): void {
    if (this.#isClosed) return;
    this.#host.counters.add('bytes.out', lengthOf(bytes));
    // A copy, as the writer uses its memory again.
    if (this.#together) this.#together.push(Buffer.concat(piecesOf(bytes)));
    else if (bytes instanceof Uint8Array) this.link.write(bytes);
    else if (this.link.writePieces) this.link.writePieces(bytes);
    else this.link.write(joined(bytes));
  }

  /** Joins the writes of `run`, as each wakes both sides. A link closed meanwhile gets nothing. */
  writeTogether(run: () => void): void {
    const pieces: Uint8Array[] = [];
    this.#together = pieces;
    try {
      run();
    } finally {
      this.#together = null;
    }
    if (!this.#isClosed) this.link.write(Buffer.concat(pieces));
  }

  /** Closes this direction. Data of the peer is read until the peer closes, too. */
  finish(graceMs = 0): void {
    if (this.#isClosed) return;
    this.#graceMs = graceMs;
    this.link.end();
    this.#planDestroy();
  }

  /** Sends the queued bytes and closes. The owner gets no more events. */
  end(last?: Uint8Array | null): void {
    if (this.#isClosed) return;
    if (last) this.write(last);
    this.#isClosed = true;
    this.link.end();
    this.#planDestroy();
  }

  #planDestroy(quietMs = 0): void {
    const { clock, closeTimeoutMs } = this.#host;
    const movedBytes = this.#movedBytes;
    clock.clearTimeout(this.#linger);
    // After a pause of this process, timers run before the readable data is read.
    this.#linger = clock.setTimeout(
      () => clock.afterPoll(() => this.#destroyIfQuiet(movedBytes, quietMs + closeTimeoutMs)),
      closeTimeoutMs,
    );
  }

  #destroyIfQuiet(movedBytes: number, quietMs: number): void {
    this.#checksLeft -= 1;
    if (this.#checksLeft > 0 && this.#movedBytes > movedBytes) this.#planDestroy();
    else if (this.#checksLeft > 0 && quietMs < this.#graceMs) this.#planDestroy(quietMs);
    else this.link.destroy();
  }

  get #movedBytes(): number {
    return this.#receivedBytes + this.link.flushedBytes;
  }

  /** Cuts the link. The owner gets no more events. */
  destroy(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.link.destroy();
  }
}
