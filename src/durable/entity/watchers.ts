/** Who waits for the next state of an entity, whether it is awake or not. */
import type { Clock } from '../../ports.ts';
import { ByShard } from './by-shard.ts';
import type { EntityPlace, StoredState } from './entity-host.ts';

type Next = StoredState | { readonly type: 'moved' };

export class Watchers {
  readonly #clock: Clock;
  readonly #waiting = new ByShard<Set<(next: Next) => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Resolves with the next stored state; null when there is none within the limit. */
  next(kind: string, shard: number, key: string, limitMs: number): Promise<Next | null> {
    return new Promise((resolve) => {
      const end = (state: Next | null) => {
        this.#clock.clearTimeout(timer);
        const others = this.#waiting.get(kind, shard, key);
        others?.delete(end);
        if (others?.size === 0) this.#waiting.delete(kind, shard, key);
        resolve(state);
      };
      const timer = this.#clock.setTimeout(() => end(null), limitMs);
      const present = this.#waiting.get(kind, shard, key) ?? new Set<(next: Next) => void>();
      present.add(end);
      this.#waiting.set(kind, shard, key, present);
    });
  }

  changed({ kind, shard, key }: EntityPlace, state: StoredState): void {
    const ends = this.#waiting.get(kind.name, shard, key);
    if (ends) for (const end of [...ends]) end(state);
  }

  lost(kind: string, shard: number): void {
    for (const ends of this.#waiting.take(kind, shard))
      for (const end of [...ends]) end({ type: 'moved' });
  }

  stop(): void {
    for (const ends of this.#waiting.all()) for (const end of [...ends]) end({ type: 'moved' });
  }
}
