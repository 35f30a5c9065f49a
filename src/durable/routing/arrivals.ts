import { LRUCache } from 'lru-cache';
import type { Sequence } from './frames.ts';

/**
 * Maximum number of idle channels to remember. A channel is one caller's stream of requests to one
 * entity. Forgetting one costs only a round trip: its next request is rejected, and the caller
 * sends it again.
 */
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
 * Makes the receiving node accept a caller's requests to an entity in the order of sending.
 *
 * The caller numbers its requests from 0, and each such series is called a turn. A reconnect may
 * lose one request while later ones arrive. This class then rejects the rest of the turn. It also
 * does so after a request was returned to the caller unprocessed. The caller resends the rejected
 * requests in a new turn.
 */
export class Arrivals {
  /**
   * For each channel: its current series of requests (turn), and the index that is expected next.
   */
  readonly #turns = new LRUCache<string, Turn>({
    // Use `maxSize`, because `max` would preallocate memory and so slow down the start of a node.
    maxSize: MAX_CHANNELS,
    sizeCalculation: () => 1,
    dispose: (known, id) => {
      if (known.open > 0) this.#busy.set(id, known);
    },
  });
  /**
   * The entries that the LRU cache `#turns` has evicted while their channels had pending requests.
   * They are kept here to avoid a long delay. Without its entry, a channel's next request would be
   * rejected, and the caller could resend it only after all pending ones had a reply.
   */
  readonly #busy = new Map<string, Turn>();

  /**
   * Accepts a request if it is the next one in its channel, and returns the channel's entry, to be
   * passed to `ended`. Returns null for a request that is out of order, which the caller must
   * resend.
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

  /**
   * Records that an accepted request was returned to its caller unprocessed. The later requests of
   * the same numbered series (turn) are then rejected, so that they cannot overtake this one.
   */
  returned(known: Turn, { turn }: Sequence): void {
    if (known.turn === turn) known.next = Number.POSITIVE_INFINITY;
  }

  /**
   * Whether an accepted request may still run after it has waited. False if another request of the
   * same numbered series (turn) was returned unprocessed, or if the caller has started a new
   * series.
   */
  isPresent(known: Turn, { turn }: Sequence): boolean {
    return known.turn === turn && known.next !== Number.POSITIVE_INFINITY;
  }

  /**
   * Records that an accepted request is no longer pending: it was answered, or returned
   * unprocessed.
   */
  ended(known: Turn): void {
    known.open -= 1;
    if (known.open === 0 && this.#busy.delete(known.id)) this.#turns.set(known.id, known);
  }
}
