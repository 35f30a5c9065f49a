/**
 * Sends replies that exceed the limits of a message in pieces, so that a caller can read whatever
 * the store has accepted. Pieces go out only while the link has room, because one reply may be
 * larger than the whole send queue.
 */
import type { ActorNode } from '../../actors/actor-node.ts';
import type { Association } from '../../actors/association/association.ts';
import { TEMPORAL_WIRE, temporalRefusal } from '../../actors/association/message-writing.ts';
import { isSent } from '../../actors/association/retry-queue.ts';
import { StateCodec } from '../../actors/moving/state-codec.ts';
import { Writer } from '../../codec/writer.ts';
import { DURABLE } from '../../limits/durable.ts';
import { FIXED } from '../../limits.ts';
import { Fifo } from '../../support/fifo.ts';
import { type Pause, pauseBefore } from '../../support/planned.ts';
import { FRAME } from './frames.ts';

/** A reply may hold a machine's reply and a state, and a migration may have enlarged that state. */
export const MAX_ANSWER_BYTES = 3 * DURABLE.maxRecordBytes;
const MAX_ANSWER_VALUES = 3 * DURABLE.maxRecordValues;
/** With this many bytes waiting for one node, that node must repeat its further requests. */
const MAX_WAITING_BYTES = 33_554_432;
/** Pieces fill at most this share of a send queue, so that other messages still fit. */
const QUEUE_SHARE = 1 / 8;
const RETRY_MS = 2;

/** The request that a reply belongs to. */
export interface Caller {
  readonly association: Association;
  /** The number of the endpoint on the calling node that waits for the reply. */
  readonly endpoint: number;
  /** The number that the calling node gave to the request. */
  readonly request: number;
}

interface Line {
  readonly frames: Fifo<{ readonly to: number; readonly wire: unknown; readonly bytes: number }>;
  bytes: number;
}

/** A piece without bytes, which makes the caller repeat its request. */
export function askAgain(request: number): readonly unknown[] {
  return [FRAME.piece, request];
}

export class LargeAnswers {
  readonly #node: ActorNode;
  readonly #lines = new Map<Association, Line>();
  readonly #retry: Pause;

  constructor(node: ActorNode) {
    this.#node = node;
    this.#retry = pauseBefore(() => this.#pump(), node.ports.clock, RETRY_MS);
  }

  /** Queues the frame of a reply. @throws NotSerializableError */
  send({ association, endpoint: to, request }: Caller, answer: readonly unknown[]): void {
    const line: Line = this.#lines.get(association) ?? { frames: new Fifo(), bytes: 0 };
    if (line.bytes >= MAX_WAITING_BYTES)
      return line.frames.push({ to, wire: askAgain(request), bytes: 0 });
    const whole = this.#codec().write(answer, MAX_ANSWER_BYTES);
    if (association.wire < TEMPORAL_WIRE && this.#hasTemporal(answer)) throw temporalRefusal();
    const pieceBytes = Math.min(FIXED.maxRecordBytes, this.#node.limits.maxMessageBytes) >> 1;
    for (let at = 0; at < whole.length; at += pieceBytes) {
      const piece = whole.subarray(at, at + pieceBytes);
      const wire = [FRAME.piece, request, piece, at, whole.length];
      line.frames.push({ to, wire, bytes: piece.length });
    }
    line.bytes += whole.length;
    this.#lines.set(association, line);
    this.#pump();
  }

  /** Decodes the joined pieces of a reply. Null if they are malformed. */
  read(whole: Uint8Array): unknown {
    return this.#codec().decode(whole);
  }

  stop(): void {
    this.#lines.clear();
    this.#retry.stop();
  }

  /** Until 2.0.0 is gone: it would repeat its request for a reply that it cannot decode. */
  #hasTemporal(answer: unknown): boolean {
    const writer = new Writer(this.#node.foreign);
    writer.begin(0);
    writer.payloadUpTo(answer, MAX_ANSWER_VALUES);
    return writer.hasTemporal;
  }

  /** Each reply gets its own codec, because a codec keeps the memory of its last value. */
  #codec(): StateCodec {
    const { foreign, ports } = this.#node;
    return new StateCodec(foreign, ports.clock, 'messages', MAX_ANSWER_VALUES);
  }

  #pump(): void {
    const maxQueuedBytes = QUEUE_SHARE * this.#node.limits.maxDataQueueBytes;
    for (const [association, line] of this.#lines) {
      const { frames } = line;
      const hasRoom = () => association.outbox && association.outbox.queuedBytes < maxQueuedBytes;
      for (let next = frames.first; next && hasRoom(); next = frames.first) {
        if (isSent(association, next.to, next.wire) === false) break;
        line.bytes -= next.bytes;
        frames.shift();
      }
      if (frames.length === 0 || association.isClosed) this.#lines.delete(association);
      else this.#retry.plan();
    }
  }
}
