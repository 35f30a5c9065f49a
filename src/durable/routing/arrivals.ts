import { LRUCache } from 'lru-cache';
import type { Sequence } from './frames.ts';

/** Idle channels to remember. An evicted one starts a new turn, which costs one round trip. */
const MAX_CHANNELS = 10_000;

export interface Turn {
  /** Identifies the channel: the caller's process and its channel number. */
  readonly id: string;
  turn: number;
  next: number;
  /** Number of accepted requests that have no reply yet. */
  open: number;
}

/**
 * Enforces the order of each channel on the receiving side. A reconnect may lose one request while
 * later ones arrive. After such a gap, or a bounced request, the rest of the turn is rejected.
 */
export class Arrivals {
  /** The current turn of each channel, with the index of the request that is expected next. */
  readonly #turns = new LRUCache<string, Turn>({
    max: MAX_CHANNELS,
    dispose: (known, id) => {
      if (known.open > 0) this.#busy.set(id, known);
    },
  });
  /**
   * Turns that were evicted from `#turns` while they had pending requests. If they were dropped,
   * the caller would hold new requests back until all pending ones had a reply.
   */
  readonly #busy = new Map<string, Turn>();

  /**
   * Returns the turn to pass to `ended`, or null if the request is out of order and must bounce.
   */
  accept(node: string, { channel, turn, place }: Sequence): Turn | null {
    const id = `${node} ${channel}`;
    const known = this.#turns.get(id) ?? this.#busy.get(id) ?? { id, turn: 0, next: 0, open: 0 };
    if (known.turn === 0) this.#turns.set(id, known);
    if (turn < known.turn) return null;
    const isNext = place === (known.turn === turn ? known.next : 0);
    known.turn = turn;
    known.next = isNext ? place + 1 : Number.POSITIVE_INFINITY;
    if (isNext) known.open += 1;
    return isNext ? known : null;
  }

  /** Rejects the rest of the turn, because an accepted request has bounced. */
  returned(known: Turn, { turn }: Sequence): void {
    if (known.turn === turn) known.next = Number.POSITIVE_INFINITY;
  }

  /** False when another request of the turn went back while this one has waited. */
  isPresent(known: Turn, { turn }: Sequence): boolean {
    return known.turn === turn && known.next !== Number.POSITIVE_INFINITY;
  }

  /** Records that an accepted request has got its reply, or has bounced. */
  ended(known: Turn): void {
    known.open -= 1;
    if (known.open === 0 && this.#busy.delete(known.id)) this.#turns.set(known.id, known);
  }
}
