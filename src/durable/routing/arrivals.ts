import { LRUCache } from 'lru-cache';
import type { Sequence } from './frames.ts';

/**
 * Maximum number of idle channels to remember. A channel is one caller's stream of requests to one
 * entity. Forgetting one costs only a round trip: its next request is rejected, and the caller
 * sends it again.
 */
const MAX_CHANNELS = 10_000;

export interface ChannelState {
  /** Identifies the channel: the caller's process and its channel number. */
  readonly id: string;
  series: number;
  next: number;
  /** Number of accepted requests that have no reply yet. */
  open: number;
}

/**
 * Makes the receiving node accept a caller's requests to an entity in the order of sending.
 *
 * Each request carries the number of a series, and its index in that series: 0, 1, 2 and so on. A
 * reconnect may lose one request while later ones arrive. This class sees the gap, and rejects the
 * rest of the series. It also does so after a request was returned to the caller unprocessed. The
 * caller resends the rejected requests in a new series, which starts at index 0 again.
 */
export class Arrivals {
  /**
   * The state of each channel (one caller's requests to one entity): the number of its current
   * series, and the index of the request that must come next in that series.
   */
  readonly #channels = new LRUCache<string, ChannelState>({
    // Use `maxSize`, because `max` would preallocate memory and so slow down the start of a node.
    maxSize: MAX_CHANNELS,
    sizeCalculation: () => 1,
    dispose: (known, id) => {
      if (known.open > 0) this.#busy.set(id, known);
    },
  });
  /**
   * Channels that the LRU cache `#channels` has evicted while they had pending requests. They are
   * kept here until those requests end. If such a channel were forgotten, its next request would be
   * rejected. That would cause a long delay, because a caller resends only after all its pending
   * requests have a reply.
   */
  readonly #busy = new Map<string, ChannelState>();

  /**
   * Accepts a request if it is the next one in its channel, and returns the channel's state. Pass
   * that state to `ended` when the request is no longer pending. Returns null for a request that is
   * out of order, which its sender must resend.
   */
  accept(node: string, { channel, series, index }: Sequence): ChannelState | null {
    const id = `${node} ${channel}`;
    const known = this.#channels.get(id) ??
      this.#busy.get(id) ?? { id, series: 0, next: 0, open: 0 };
    if (known.series === 0) this.#channels.set(id, known);
    if (series < known.series) return null;
    const isNext = index === (known.series === series ? known.next : 0);
    known.series = series;
    known.next = isNext ? index + 1 : Number.POSITIVE_INFINITY;
    if (isNext) known.open += 1;
    return isNext ? known : null;
  }

  /**
   * Records that an accepted request was returned to its caller unprocessed, to be sent again. The
   * requests that the caller sent after it (the rest of its series) are then rejected too, so that
   * they cannot overtake it.
   */
  returned(known: ChannelState, { series }: Sequence): void {
    if (known.series === series) known.next = Number.POSITIVE_INFINITY;
  }

  /**
   * Checks that an accepted request may still run, after it has waited for its entity to become
   * available. Returns false if running it could break the order in which the caller sent its
   * requests, for either reason:
   * - Another request of the same numbered series was lost, or returned to the caller unprocessed.
   * - The caller has begun to resend its requests in a new series.
   */
  isPresent(known: ChannelState, { series }: Sequence): boolean {
    return known.series === series && known.next !== Number.POSITIVE_INFINITY;
  }

  /**
   * Records that an accepted request is no longer pending: it was answered, or returned
   * unprocessed.
   */
  ended(known: ChannelState): void {
    known.open -= 1;
    if (known.open === 0 && this.#busy.delete(known.id)) this.#channels.set(known.id, known);
  }
}
