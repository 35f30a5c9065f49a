import type { NodeClock } from '../clock/node-clock.ts';
import type { Path } from './memory-path.ts';
import { Retransmission } from './retransmission.ts';
import { type ReadPace, readFrom, type Segment } from './segment.ts';

/**
 * The combined size of the send and receive buffers for one direction. When they are full, the
 * writer has to wait.
 */
const WINDOW_BYTES = 65_536;

/** The payload of one packet. Data is split into packets only on a path with faults. */
const PACKET_BYTES = 1_448;

const NO_BYTES = new Uint8Array(0);

/** The sender or the receiver of a pipe. */
export interface PipeEnd {
  readonly clock: NodeClock;
  /**
   * False while the link has no handlers. The data then stays in the kernel, and the writer has to
   * wait.
   */
  readonly reading: boolean;
  /** The current read speed of the machine; null without a limit. */
  pace(): ReadPace | null;
  receiveData(bytes: Uint8Array): void;
  receiveFin(): void;
  receiveReset(): void;
  /** Called when the send queue has become empty. `ended` is true if the FIN has been sent too. */
  flushed(ended: boolean): void;
  /** Called when the kernel gives up, after a long time without an acknowledgement. */
  timedOut(): void;
}

/**
 * One direction of a TCP connection: ordered, bounded and without loss.
 *
 * On a smooth path, a segment has only an arrival time. On every path with faults, a segment is a
 * packet: the sender repeats lost packets, and the receiver sorts packets and drops duplicates. The
 * reader of the stream notices faults only as delays.
 */
export class Pipe {
  readonly path: Path;
  queuedBytes = 0;
  flushedBytes = 0;
  readonly #back: Path;
  readonly #from: PipeEnd;
  readonly #to: PipeEnd;
  readonly #retransmission: Retransmission;
  /** Data written by the process and not yet taken by the kernel. */
  #queue: Uint8Array[] = [];
  #segments: Segment[] = [];
  #unackedBytes = 0;
  /** Bytes that were read, but not acknowledged because the return path was cut or stalled. */
  #unsentAckBytes = 0;
  #lastArrivalMs = 0;
  #ending = false;
  #over = false;
  #isReset = false;
  /** The reader has gone, and its kernel answers data with a reset. */
  #hasNoReader = false;
  #scheduled = false;

  constructor(path: Path, back: Path, from: PipeEnd, to: PipeEnd) {
    this.path = path;
    this.#back = back;
    this.#from = from;
    this.#to = to;
    this.#retransmission = new Retransmission(path, back, {
      repeat: () => this.#retransmit(),
      giveUp: () => from.clock.deliver(() => from.timedOut()),
    });
  }

  write(bytes: Uint8Array): void {
    if (this.#ending || this.#over) return;
    this.#queue.push(bytes);
    this.queuedBytes += bytes.length;
    this.#pump();
  }

  /** Sends a FIN after the queued data. */
  end(): void {
    if (this.#ending || this.#over) return;
    this.#ending = true;
    this.#pump();
  }

  /**
   * Sends a RST, at most once. Data in flight still arrives before it, while queued and lost data
   * is discarded.
   */
  reset(): void {
    if (this.#isReset) return;
    this.discard();
    this.#send('reset', NO_BYTES);
  }

  /** Called when the writer has closed or died. Drops the queued data, and stops retransmitting. */
  discard(): void {
    this.#over = true;
    this.#isReset = true;
    this.#queue = [];
    this.queuedBytes = 0;
    const gap = this.#segments.findIndex(({ isLost }) => isLost);
    if (gap >= 0) this.#segments.length = gap;
  }

  /** Called when the reader has closed or died. */
  stopReading(): void {
    this.#hasNoReader = true;
    const unread = this.#segments;
    this.#segments = [];
    // Unread data must cause a reset, so send an empty packet that the reader's kernel answers with
    // one.
    if (!this.#isReset && unread.length > 0) this.#send('data', NO_BYTES);
  }

  /** Called when the path is cut or stalled. Segments in flight are then lost or held back. */
  interrupt(): void {
    const nowMs = this.#to.clock.now();
    for (const segment of [...this.#segments]) {
      // Skip segments that have arrived, and those sent as packets, which the path tracks itself.
      if (segment.atMs <= nowMs || segment.atMs === Number.POSITIVE_INFINITY) continue;
      segment.atMs = Number.POSITIVE_INFINITY;
      const [arrive, lose] = [() => this.#packetArrived(segment), () => this.#packetLost(segment)];
      if (this.path.isOpen) this.path.hold(segment.bytes.length, arrive, lose);
      else lose();
    }
    this.#lastArrivalMs = 0;
  }

  #pump(): void {
    for (let chunk = this.#queue[0]; chunk; chunk = this.#queue[0]) {
      const room = WINDOW_BYTES - this.#unackedBytes;
      if (room <= 0) return;
      const bytes = chunk.subarray(0, this.path.isSmooth ? room : Math.min(room, PACKET_BYTES));
      if (bytes.length === chunk.length) this.#queue.shift();
      else this.#queue[0] = chunk.subarray(bytes.length);
      this.queuedBytes -= bytes.length;
      this.flushedBytes += bytes.length;
      this.#unackedBytes += bytes.length;
      this.#send('data', bytes);
    }
    if (this.#over) return;
    if (this.#ending) {
      this.#over = true;
      this.#send('fin', NO_BYTES);
    }
    this.#from.flushed(this.#ending);
  }

  #send(kind: Segment['kind'], bytes: Uint8Array): void {
    const segment = { kind, bytes, atMs: Number.POSITIVE_INFINITY, isLost: false };
    this.#segments.push(segment);
    if (!this.path.isSmooth || this.#hasNoReader) return this.#transmit(segment);
    const arrivalMs = this.#to.clock.now() + this.path.latencyMs();
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, arrivalMs);
    segment.atMs = this.#lastArrivalMs;
    this.planRead();
  }

  #transmit(segment: Segment): void {
    segment.isLost = false;
    this.path.carry(
      segment.bytes.length,
      () => this.#packetArrived(segment),
      () => this.#packetLost(segment),
    );
  }

  #packetArrived(segment: Segment): void {
    if (this.#hasNoReader) return this.#resetUnknown(segment);
    // A duplicate of a received packet.
    if (segment.atMs !== Number.POSITIVE_INFINITY) return;
    segment.atMs = this.#to.clock.now();
    const gap = this.#segments.find(({ atMs }) => atMs === Number.POSITIVE_INFINITY);
    const isInOrder = !gap || this.#segments.indexOf(gap) > this.#segments.indexOf(segment);
    this.#retransmission.acknowledged(isInOrder);
    this.planRead();
  }

  #packetLost(segment: Segment): void {
    if (segment.atMs !== Number.POSITIVE_INFINITY) return;
    segment.isLost = true;
    if (this.#isReset) this.#segments = this.#segments.filter((other) => other !== segment);
    else this.#retransmission.arm();
  }

  #retransmit(): void {
    const ackBytes = this.#unsentAckBytes;
    if (ackBytes > 0) {
      this.#unsentAckBytes = 0;
      this.#acknowledge(ackBytes);
    }
    for (const segment of this.#segments.filter(({ isLost }) => isLost)) this.#transmit(segment);
  }

  /** Answers a packet with a reset, as a kernel does for a connection that it does not know. */
  #resetUnknown(segment: Segment): void {
    const reset = () => this.#from.clock.deliver(() => this.#from.receiveReset());
    this.#back.carry(0, reset, () => this.#packetLost(segment));
  }

  /** Plans the read of the next segment. Call this when the reader begins to accept data. */
  planRead(): void {
    const [next] = this.#segments;
    if (!next || this.#scheduled || next.atMs === Number.POSITIVE_INFINITY) return;
    this.#scheduled = true;
    const atMs = Math.max(next.atMs, this.#to.pace()?.freeAtMs ?? 0);
    this.#to.clock.deliver(() => this.#read(), atMs - this.#to.clock.now());
  }

  #read(): void {
    this.#scheduled = false;
    const [next] = this.#segments;
    if (!next || !this.#to.reading) return;
    const pace = this.#to.pace();
    const nowMs = this.#to.clock.now();
    if (Math.max(next.atMs, pace?.freeAtMs ?? 0) > nowMs) return this.planRead();
    const isData = next.kind === 'data';
    const bytes = isData ? readFrom(this.#segments, next, nowMs, pace, this.path.random) : null;
    if (!bytes) this.#segments = [];
    // Schedule the next read before calling the reader, which may write to the link, end it or
    // destroy it.
    this.planRead();
    if (bytes) {
      this.#acknowledge(bytes.length);
      this.#to.receiveData(bytes);
    } else if (next.kind === 'fin') this.#to.receiveFin();
    else this.#to.receiveReset();
  }

  #acknowledge(length: number): void {
    if (!this.#back.isOpen || this.#back.isStalled) {
      this.#unsentAckBytes += length;
      this.#retransmission.arm();
      return;
    }
    this.#unackedBytes -= length;
    // The queue belongs to the writer's process, which may be frozen.
    if (this.queuedBytes > 0) this.#from.clock.deliver(() => this.#pump());
  }
}
