import type { Clock, Link, LinkHandlers, NodeClaim, SocketAddress } from '../../src/ports.ts';
import { FRAME, HEADER_BYTES } from '../../src/wire/framing/frame.ts';
import { decodeHello } from '../../src/wire/handshake/greeting.ts';
import { decodeAnswer, STATUS, splitAnswer } from '../../src/wire/handshake/outcome.ts';
import type { WireEntry } from '../../src/wire/messages.ts';
import { FrameCount } from './frame-count.ts';
import { SentRecords } from './sent-records.ts';
import type { Forgery } from './step.ts';

export interface TappedLinkRoom {
  /** The address that was dialled, or null for an incoming link. */
  readonly dialled: SocketAddress | null;
  readonly clock: Clock;
  readonly psks: ReadonlySet<Uint8Array>;
  readonly maxQueueBytes: number;
  isDecoding(): boolean;
  digest(digest: string): void;
  /** The process gossips a tombstone. */
  tombstone(entry: WireEntry): void;
  reading(link: TappedLink | null): void;
  closed(link: TappedLink): void;
  /** Something is written to a link that has been replaced. */
  relapsed(link: TappedLink): void;
  /**
   * Called when the dialled peer reports that it knows a later run of this node, with this
   * incarnation.
   */
  outdated(incarnation: number): void;
  /** The node greets a peer with this incarnation. */
  greeting(incarnation: number): void;
  /** Called when a chunk that consists of complete records has arrived over a link. */
  heard(link: TappedLink, chunk: Uint8Array): void;
  /** Returns a chunk of complete records that has arrived over another link, if there is one. */
  foreign(link: TappedLink): Uint8Array | null;
}

/** A link as the node sees it, with a man in the middle that listens and sometimes tampers. */
export class TappedLink implements Link {
  readonly dialled: SocketAddress | null;
  /** Monotonic ms of the last whole record that the process read. */
  heardAtMs: number;
  readonly openedAtMs: number;
  /** The number of complete records that the process has read. */
  records = 0;
  /** When the process last wrote a record. */
  wroteAtMs = 0;
  /** When the process last received a record, as its heartbeats report that to the peer. */
  reportedReceiptMs = 0;
  isClosed = false;
  /** Since when the kernel has accepted no bytes; null while it accepts them. */
  cloggedAtMs: number | null = null;
  /** Since when bytes wait in the process; null when none do. */
  queuedAtMs: number | null = null;
  isEnding = false;
  /** Everything that is written is silently lost. */
  isStranded = false;
  /** Whether the node wrote control data although the queue was already over its limit. */
  isOverfull = false;
  /** How the next record will be tampered with. The next two fields hold the result. */
  forgery: Forgery | null = null;
  /** When a record was tampered with, or null if none was. */
  forgedAtMs: number | null = null;
  /** A forged record was read and the link was not closed. */
  isFooled = false;
  /** When another session with the same run of the peer replaced this link; null until then. */
  replacedAtMs: number | null = null;
  /** Sequence numbers of heartbeats were not 1, 2, 3 and so on. */
  isOutOfOrder = false;
  readonly #inner: Link;
  readonly #room: TappedLinkRoom;
  readonly #frames = new FrameCount();
  readonly #sent: SentRecords;
  #clog: Uint8Array[] = [];
  #clogBytes = 0;
  /** User data written since the queue was last empty. It has its own limit. */
  #dataBytes = 0;
  #beats = 0;
  #writtenAtMs = 0;
  #hasDropped = false;

  constructor(inner: Link, room: TappedLinkRoom) {
    this.#inner = inner;
    this.#room = room;
    this.#sent = new SentRecords(room.dialled !== null, room.psks);
    this.dialled = room.dialled;
    this.heardAtMs = room.clock.now();
    this.openedAtMs = this.heardAtMs;
  }

  get remote(): SocketAddress {
    return this.#inner.remote;
  }

  get local(): SocketAddress {
    return this.#inner.local;
  }

  get hasUnread(): boolean {
    return this.#inner.hasUnread;
  }

  get channelBinding(): Uint8Array | null {
    return this.#inner.channelBinding;
  }

  keep(): void {
    this.#inner.keep();
  }

  claimProblem(claim: () => NodeClaim): string | null {
    return this.#inner.claimProblem(claim);
  }

  get queuedBytes(): number {
    return this.#inner.queuedBytes + this.#clogBytes;
  }

  get flushedBytes(): number {
    return this.#inner.flushedBytes;
  }

  open(handlers: LinkHandlers): void {
    this.#inner.open({
      data: (chunk) => this.#read(handlers, chunk),
      drain: () => handlers.drain(),
      closed: (error) => {
        this.isClosed = true;
        this.#room.closed(this);
        handlers.closed(error);
      },
    });
  }

  write(bytes: Uint8Array): boolean {
    this.wroteAtMs = this.#room.clock.now();
    // What was sent in the tick of the replacement may still go out.
    const isReplaced = this.replacedAtMs !== null && this.wroteAtMs > this.replacedAtMs;
    if (isReplaced) this.#room.relapsed(this);
    if (typeOf(bytes) === FRAME.hello) {
      this.#room.greeting(decodeHello(bytes.subarray(HEADER_BYTES))?.identity.incarnation ?? 0);
    }
    this.#decode(bytes);
    if (this.isStranded) return true;
    if (this.queuedBytes === 0) this.#dataBytes = 0;
    if (isData(bytes)) this.#dataBytes += bytes.length;
    if (this.cloggedAtMs === null) return this.#inner.write(bytes);
    const now = this.#room.clock.now();
    const mostBytes = this.#room.maxQueueBytes + this.#dataBytes;
    const isFull = this.#clogBytes > mostBytes && this.#writtenAtMs < now;
    this.isOverfull ||= isFull && !isData(bytes);
    this.#writtenAtMs = now;
    this.queuedAtMs ??= now;
    this.#clog.push(bytes);
    this.#clogBytes += bytes.length;
    return false;
  }

  end(): void {
    this.isEnding = true;
    if (this.cloggedAtMs === null && !this.isStranded) this.#inner.end();
  }

  destroy(): void {
    this.isClosed = true;
    // A link that was never opened gets no `closed` callback.
    this.#room.closed(this);
    this.#inner.destroy();
  }

  clog(): void {
    this.cloggedAtMs ??= this.#room.clock.now();
  }

  unclog(): void {
    if (this.cloggedAtMs === null) return;
    this.cloggedAtMs = null;
    for (const bytes of this.#clog.splice(0)) this.#inner.write(bytes);
    this.#clogBytes = 0;
    this.queuedAtMs = null;
    if (this.isEnding) this.#inner.end();
  }

  /** Tampers with a chunk only if it is a whole number of records. */
  #read(handlers: LinkHandlers, chunk: Uint8Array): void {
    this.#sent.received(chunk);
    const known = laterLifeIn(chunk);
    if (known !== null) this.#room.outdated(known);
    const wasBetween = this.#frames.isBetween;
    const before = this.#frames.records;
    this.#frames.push(chunk);
    if (this.#frames.records !== before) {
      this.heardAtMs = this.#room.clock.now();
      this.records = this.#frames.records;
    }
    const isWhole = wasBetween && this.#frames.isBetween && this.records > before && before > 0;
    if (this.forgery !== null && isWhole) this.#forge(this.forgery, handlers, chunk);
    else this.#deliver(handlers, chunk);
    if (isWhole) this.#room.heard(this, chunk);
  }

  #forge(how: Forgery, handlers: LinkHandlers, chunk: Uint8Array): void {
    if (how === 'drop' && !this.#hasDropped) {
      // A dropped record is detected only when the next one arrives.
      this.#hasDropped = true;
      this.forgedAtMs = this.#room.clock.now();
      return;
    }
    const foreign = this.#room.foreign(this);
    if (how === 'cross' && foreign === null) return this.#deliver(handlers, chunk);
    this.forgery = null;
    this.forgedAtMs = this.#room.clock.now();
    if (how === 'repeat') this.#deliver(handlers, chunk);
    if (this.isClosed) return;
    this.#deliver(handlers, (how === 'cross' ? foreign : null) ?? chunk);
    this.isFooled = !this.isClosed;
  }

  #deliver(handlers: LinkHandlers, chunk: Uint8Array): void {
    this.#room.reading(this);
    handlers.data(chunk);
    this.#room.reading(null);
  }

  #decode(frame: Uint8Array): void {
    for (const message of this.#sent.written(frame)) {
      if (message.type === 'heartbeat') {
        const receiptMs = this.wroteAtMs - message.receivedAgeMs;
        this.reportedReceiptMs = Math.max(this.reportedReceiptMs, receiptMs);
      }
      if (!this.#room.isDecoding()) continue;
      if (message.type === 'heartbeat') {
        this.#room.digest(message.digest);
        this.isOutOfOrder ||= message.sequence <= this.#beats;
        this.#beats = message.sequence;
      }
      if (message.type !== 'view' && message.type !== 'hello') continue;
      for (const entry of message.entries) {
        if (entry.state !== 'alive') this.#room.tombstone(entry);
      }
    }
  }
}

/**
 * Returns the type of a frame. Nodes write only whole frames, so each write begins with a header.
 */
function typeOf(frame: Uint8Array): number | undefined {
  return frame[HEADER_BYTES - 1];
}

function isData(frame: Uint8Array): boolean {
  const type = typeOf(frame);
  return type === FRAME.data || type === FRAME.part;
}

/** The incarnation in a `stale` refusal, which arrives in a chunk of its own. */
function laterLifeIn(chunk: Uint8Array): number | null {
  if (typeOf(chunk) !== FRAME.accept) return null;
  const parts = splitAnswer(chunk.subarray(HEADER_BYTES));
  const answer = parts && decodeAnswer(parts.answer);
  return answer?.status === STATUS.stale ? answer.knownIncarnation : null;
}
