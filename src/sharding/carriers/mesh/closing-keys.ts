/**
 * The keys of one shard whose handlers are still closing on a former owner. The next owner waits
 * only briefly for the whole shard. After that it holds just these keys, because a new handler
 * would load data that `close` has yet to save.
 */
import { MOVES } from '../../../limits/moves.ts';
import type { Clock } from '../../../ports.ts';
import { type KeyList, type ShardKeys, unionOf } from '../../requests/shard-keys.ts';
import type { MovePeer } from './move-peer.ts';

/** The shortest interval at which a peer gets the shrinking list. */
const UPDATE_MS = 100;

export class ClosingKeys {
  readonly #shard: number;
  readonly #clock: Clock;
  /** The keys of the subscriptions that this node has released. */
  #own: readonly { readonly keys: ShardKeys; readonly releasedAt: number }[] = [];
  /** The peers that have claimed the shard, with the last list that each has got. */
  readonly #claimants = new Map<MovePeer, { readonly count: number; readonly at: number } | null>();
  /** The lists of the former owners. Null stands for all keys. */
  readonly #named = new Map<MovePeer, { keys: ReadonlySet<string> | null; until: number }>();
  readonly #waiting = new Set<{ readonly key: string; readonly resolve: () => void }>();

  constructor(shard: number, clock: Clock) {
    this.#shard = shard;
    this.#clock = clock;
  }

  released(keys: ShardKeys): void {
    this.#own = [...this.#own, { keys, releasedAt: this.#clock.now() }];
  }

  received(peer: MovePeer, keys: KeyList): void {
    const until = this.#named.get(peer)?.until ?? this.#clock.now() + MOVES.maxHoldMs;
    if (keys?.length === 0) this.#named.delete(peer);
    else this.#named.set(peer, { keys: keys && new Set(keys), until });
  }

  forget(peer: MovePeer): void {
    this.#claimants.delete(peer);
    this.#named.delete(peer);
    this.#wake();
  }

  /** Undefined if no former owner is closing the key. */
  whenClosed(key: string): Promise<void> | undefined {
    if (!this.#isClosing(key)) return undefined;
    return new Promise((resolve) => this.#waiting.add({ key, resolve }));
  }

  /** Updates the claimants, and ends the waits that are over. Returns when to call it again. */
  advance(now: number, claimants: Iterable<MovePeer>): number {
    for (const peer of claimants) this.#claimants.set(peer, this.#claimants.get(peer) ?? null);
    for (const [peer, { until }] of this.#named) if (now >= until) this.#named.delete(peer);
    this.#wake();
    this.#own = this.#own.filter(
      ({ keys, releasedAt }) =>
        !(keys.isClosed && keys.isEmpty) && now < releasedAt + MOVES.maxHoldMs,
    );
    // Most handlers close at once, and then need no message.
    const slow = this.#own.filter(({ releasedAt }) => now >= releasedAt + MOVES.pollMs);
    const count = slow.reduce((sum, { keys }) => sum + keys.size, 0);
    for (const [peer, last] of this.#claimants) {
      if (count === (last?.count ?? 0) || (count > 0 && last && now < last.at + UPDATE_MS))
        continue;
      const keys = unionOf(
        [],
        slow.flatMap((each) => each.keys.unfinished),
      );
      peer.send({ type: 'closing', shard: this.#shard, keys: keys && [...keys] });
      this.#claimants.set(peer, { count, at: now });
    }
    if (this.#own.length > 0) return now + UPDATE_MS;
    this.#claimants.clear();
    return Math.min(...[...this.#named.values()].map(({ until }) => until));
  }

  #isClosing(key: string): boolean {
    return [...this.#named.values()].some(({ keys }) => keys?.has(key) ?? true);
  }

  #wake(): void {
    for (const waiter of this.#waiting) {
      if (!this.#isClosing(waiter.key) && this.#waiting.delete(waiter)) waiter.resolve();
    }
  }
}
