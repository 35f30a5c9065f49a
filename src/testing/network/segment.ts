/** The segments of a TCP stream that are in flight, and how a process reads them. */
import type { Random } from '../../ports.ts';

export interface Segment {
  readonly kind: 'data' | 'fin' | 'reset';
  bytes: Uint8Array;
  /** The earliest time to read this segment, after all earlier segments. Infinity while unknown. */
  atMs: number;
  isLost: boolean;
}

/** The read speed of one machine, shared by all its connections. */
export class ReadPace {
  readonly #bytesPerSecond: number;
  /** The time of the next possible read. */
  freeAtMs = 0;

  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
  }

  /**
   * Returns how many of the `available` bytes to read now. One read takes at most the bytes of a
   * tenth of a second.
   */
  take(nowMs: number, available: number): number {
    const most = Math.max(1, Math.floor(this.#bytesPerSecond / 10));
    const taken = Math.min(available, most);
    this.freeAtMs = nowMs + (taken / this.#bytesPerSecond) * 1_000;
    return taken;
  }
}

/** Chances of splitting received data, and of joining received data with the next segment. */
const SPLIT_CHANCE = 0.1;
const JOIN_CHANCE = 0.7;

/**
 * Reads a random amount of the received data, like one read of a socket. `first` is `segments[0]`,
 * and must be a data segment.
 */
export function readFrom(
  segments: Segment[],
  first: Segment,
  nowMs: number,
  pace: ReadPace | null,
  random: Random,
): Uint8Array {
  const { bytes } = first;
  const most = pace ? pace.take(nowMs, bytes.length) : split(bytes.length, random);
  if (most < bytes.length) {
    first.bytes = bytes.subarray(most);
    return bytes.subarray(0, most);
  }
  const joined: Uint8Array[] = [];
  do {
    const [segment] = segments;
    if (segment?.kind !== 'data' || segment.atMs > nowMs) break;
    joined.push(segment.bytes);
    segments.shift();
  } while (!pace && random.float() < JOIN_CHANCE);
  return joined.length === 1 ? bytes : new Uint8Array(Buffer.concat(joined));
}

function split(length: number, random: Random): number {
  if (length <= 1 || random.float() >= SPLIT_CHANCE) return length;
  return 1 + Math.floor(random.float() * (length - 1));
}
