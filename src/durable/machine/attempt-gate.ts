/**
 * Decides whether an attempt of a step may start in one shard, so that the shard can move to
 * another node without aborting any.
 *
 * - `open`: every attempt starts.
 * - `draining`: the shard is to move. An attempt starts only if that cannot keep the shard here for
 *   longer than twice the longest `timeoutMs`. The others start on the next owner.
 * - `closed`: the shard is moving, or the node is stopping. No attempt starts.
 */
import type { Clock } from '../../ports.ts';

interface Admitted {
  /** When the attempt times out, on the monotonic clock (`clock.now`). */
  readonly timesOutAt: number;
  readonly predatesDrain: boolean;
}

export class AttemptGate {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #admitted = new Set<Admitted>();
  /** In arrival order. Each belongs to a step in memory, so the loaded entities bound the set. */
  readonly #waiting = new Set<() => void>();
  #state: 'open' | 'draining' | 'closed' = 'open';

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /** An attempt is running, or its outcome is not stored yet. */
  get isBusy(): boolean {
    return this.#admitted.size > 0;
  }

  /**
   * While the shard drains, it has to wait for its admitted attempts anyway. So one slow attempt
   * does not hold back quick ones.
   */
  admits(timeoutMs: number): boolean {
    if (this.#state !== 'draining') return this.#state === 'open';
    const end = this.#clock.now() + timeoutMs;
    for (const { timesOutAt, predatesDrain } of this.#admitted) {
      if (predatesDrain || timesOutAt > end) return true;
    }
    return false;
  }

  /** Counts an attempt until the returned function is called. */
  enter(timeoutMs: number): () => void {
    const timesOutAt = this.#clock.now() + timeoutMs;
    const attempt = { timesOutAt, predatesDrain: this.#state === 'open' };
    this.#admitted.add(attempt);
    return () => void this.#admitted.delete(attempt);
  }

  /** Calls `resume` if the gate opens again, because the shard stays after all. */
  wait(resume: () => void): void {
    this.#waiting.add(resume);
  }

  stopWaiting(resume: () => void): void {
    this.#waiting.delete(resume);
  }

  drain(): void {
    if (this.#state === 'open') this.#state = 'draining';
  }

  close(): void {
    this.#state = 'closed';
  }

  open(): void {
    this.#state = 'open';
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resume of waiting) resume();
  }
}
