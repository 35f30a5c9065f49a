/** Who waits for the next state of an entity, whether it is awake or not. */
import type { Clock } from '../../ports.ts';
import { Deferred } from '../containers/deferred.ts';
import { ByShard } from './by-shard.ts';
import type { EntityPlace } from './entity-host.ts';
import { MOVED, type Outcome } from './outcome.ts';
import type { ShownState } from './shown-state.ts';

type Next = ShownState | Outcome;
type End = (next: Next | null) => void;

export interface Watch {
  /** Resolves with the next stored state; null when there is none within the limit. */
  readonly next: Promise<Next | null>;
  cancel(): void;
}

export class Watchers {
  readonly #clock: Clock;
  readonly #waiting = new ByShard<Set<End>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  watch(kind: string, shard: number, key: string, limitMs: number): Watch {
    const { promise: next, resolve } = new Deferred<Next | null>();
    const end: End = (state) => {
      this.#clock.clearTimeout(timer);
      const others = this.#waiting.get(kind, shard, key);
      others?.delete(end);
      if (others?.size === 0) this.#waiting.delete(kind, shard, key);
      resolve(state);
    };
    const timer = this.#clock.setTimeout(() => end(null), limitMs);
    const present = this.#waiting.get(kind, shard, key) ?? new Set<End>();
    this.#waiting.set(kind, shard, key, present.add(end));
    return { next, cancel: () => end(null) };
  }

  /** `read` is called only when somebody watches, and once for all of them. */
  changed({ kind, shard, key }: EntityPlace, _record: unknown, read: () => Next): void {
    const ends = this.#waiting.get(kind.name, shard, key);
    if (ends === undefined) return;
    const state = read();
    for (const end of [...ends]) end(state);
  }

  lost(kind: string, shard: number): void {
    for (const ends of this.#waiting.take(kind, shard)) for (const end of [...ends]) end(MOVED);
  }

  stop(): void {
    for (const ends of this.#waiting.all()) for (const end of [...ends]) end(MOVED);
  }
}
