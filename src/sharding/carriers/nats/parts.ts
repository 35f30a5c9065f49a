/** Splits messages above the size limit of the server into parts, and joins received parts. */
import { SHARDING } from '../../../limits/sharding.ts';
import type { Clock } from '../../../ports.ts';
import { Pieces } from '../../../wire/framing/pieces.ts';
import { ExpiringMap } from './expiring-map.ts';

/** The header of a part: kind, length of the whole message, offset of the part. */
const HEAD_BYTES = 1 + 4 + 4;
/** The largest message: the maximum payload, plus room for its type and headers. */
const MAX_WHOLE_BYTES = SHARDING.maxPayloadBytes + 65_536;
/** Total size of all incomplete messages. */
const MAX_BYTES = 16 * MAX_WHOLE_BYTES;
/** Timeout for the next part of a message. */
const PART_TIMEOUT_MS = 10_000;

interface Incoming {
  readonly bytes: number;
  readonly pieces: Pieces;
  readonly complete: (whole: Uint8Array) => void;
  readonly abandoned: () => void;
}

export function* partsOf(whole: Uint8Array, kind: number, maxBytes: number): Generator<Buffer> {
  const step = maxBytes - HEAD_BYTES;
  for (let from = 0; from < whole.length; from += step) {
    const chunk = whole.subarray(from, from + step);
    const part = Buffer.allocUnsafe(HEAD_BYTES + chunk.length);
    part[0] = kind;
    part.writeUInt32LE(whole.length, 1);
    part.writeUInt32LE(from, 5);
    part.set(chunk, HEAD_BYTES);
    yield part;
  }
}

/** Incomplete messages, by the name in the subject of their parts. */
export class Parts {
  readonly #incoming: ExpiringMap<Incoming>;

  constructor(clock: Clock) {
    this.#incoming = new ExpiringMap(clock, MAX_BYTES, PART_TIMEOUT_MS, (_name, { abandoned }) =>
      abandoned(),
    );
  }

  get size(): number {
    return this.#incoming.size;
  }

  /**
   * Prepares for the parts of a message. Returns false when the message is too large, or too many
   * bytes are incomplete. `abandoned` is called when a part is missing, but not after `drop`.
   */
  expect(
    name: string,
    bytes: number,
    complete: (whole: Uint8Array) => void,
    abandoned: () => void = () => {},
  ): boolean {
    if (bytes > MAX_WHOLE_BYTES) return false;
    const incoming = { bytes, pieces: new Pieces(bytes), complete, abandoned };
    return this.#incoming.put(name, bytes, incoming);
  }

  /** Adds a part. With `begin`, a first part starts a message that `expect` has not announced. */
  add(name: string, part: Uint8Array, begin: ((whole: Uint8Array) => void) | null): void {
    if (part.length <= HEAD_BYTES) return;
    const head = new DataView(part.buffer, part.byteOffset, HEAD_BYTES);
    const from = head.getUint32(5, true);
    if (from === 0 && begin) this.expect(name, head.getUint32(1, true), begin);
    const incoming = this.#incoming.get(name);
    if (incoming === undefined) return;
    const { bytes, pieces, complete, abandoned } = incoming;
    const piece = new Uint8Array(part.subarray(HEAD_BYTES));
    const isNext = from === pieces.bytes;
    if (isNext && from + piece.length < bytes && pieces.add(from, piece)) return;
    this.drop(name);
    // An earlier part is missing, or the part belongs to another message.
    const whole = isNext ? pieces.end(from, piece) : null;
    if (whole) complete(whole);
    else abandoned();
  }

  drop(name: string): void {
    this.#incoming.take(name);
  }

  /** Abandons all messages after a lost connection. */
  clear(): void {
    for (const { abandoned } of this.#incoming.clear().values()) abandoned();
  }

  /** Abandons all messages, and stops the timer for good. */
  stop(): void {
    for (const { abandoned } of this.#incoming.stop().values()) abandoned();
  }
}
