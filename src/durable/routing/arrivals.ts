import { LRUCache } from 'lru-cache';
import type { Sequence } from './frames.ts';

/** An idle channel beyond them begins a new turn, which costs its requests one round trip. */
const MAX_CHANNELS = 10_000;

export interface Turn {
  /** Of the channel. */
  readonly id: string;
  turn: number;
  next: number;
  /** Accepted requests without an answer. */
  open: number;
}

/**
 * Keeps the order of each channel. A link that is replaced may lose a request while the next ones
 * arrive; and after a request that had to go back, none of the same turn may run.
 */
export class Arrivals {
  /** By channel: the present turn, and the place that comes next in it. */
  readonly #turns = new LRUCache<string, Turn>({
    max: MAX_CHANNELS,
    dispose: (known, id) => {
      if (known.open > 0) this.#busy.set(id, known);
    },
  });
  /**
   * More turns, with open requests. The asker would hold new requests back until all of these have
   * an answer, if their turn were forgotten.
   */
  readonly #busy = new Map<string, Turn>();

  /** Returns the turn of the request, for `ended`. Null when the request has to go back. */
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

  /** A request went back after it had been accepted. */
  returned(known: Turn, { turn }: Sequence): void {
    if (known.turn === turn) known.next = Number.POSITIVE_INFINITY;
  }

  /** False when another request of the turn went back while this one has waited. */
  isPresent(known: Turn, { turn }: Sequence): boolean {
    return known.turn === turn && known.next !== Number.POSITIVE_INFINITY;
  }

  /** An accepted request has its answer, or has gone back. */
  ended(known: Turn): void {
    known.open -= 1;
    if (known.open === 0 && this.#busy.delete(known.id)) this.#turns.set(known.id, known);
  }
}
