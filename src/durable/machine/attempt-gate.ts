/**
 * Decides whether the steps of one shard may start new attempts. Before the shard moves to another
 * node, new attempts are held back, so that the move does not have to abort any. The states are:
 *
 * - `open`: every attempt starts.
 * - `draining`: the shard moves as soon as its running attempts have ended. Some new attempts may
 *   still start (see `admits`), but they delay the move by at most twice the longest `timeoutMs`.
 *   The others start on the node that takes over the shard.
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
  /**
   * The callbacks of the steps that may not start because the shard is about to move, in arrival
   * order. The set needs no size limit: it has at most one entry for each step of a loaded entity.
   */
  readonly #waiting = new Set<() => void>();
  #state: 'open' | 'draining' | 'closed' = 'open';

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get isClosed(): boolean {
    return this.#state === 'closed';
  }

  /**
   * True while some attempt in this shard is running, or has ended without its outcome being stored
   * yet.
   */
  get isBusy(): boolean {
    return this.#admitted.size > 0;
  }

  /**
   * Whether a step's attempt with this timeout may start now. `draining` means that the shard moves
   * to another node once its running attempts end. A new attempt may then start in two cases:
   * - Some attempt that began before the draining is still running.
   * - The new attempt will time out sooner than some running attempt, so it adds no wait.
   */
  admits(timeoutMs: number): boolean {
    if (this.#state !== 'draining') return this.#state === 'open';
    const end = this.#clock.now() + timeoutMs;
    for (const { timesOutAt, predatesDrain } of this.#admitted) {
      if (predatesDrain || timesOutAt > end) return true;
    }
    return false;
  }

  /** Registers an attempt as running. Returns a function to call when the attempt has ended. */
  enter(timeoutMs: number): () => void {
    const timesOutAt = this.#clock.now() + timeoutMs;
    const attempt = { timesOutAt, predatesDrain: this.#state === 'open' };
    this.#admitted.add(attempt);
    return () => void this.#admitted.delete(attempt);
  }

  /**
   * Registers `resume` to be called if the shard's move is cancelled, so that attempts may start
   * again.
   */
  wait(resume: () => void): void {
    this.#waiting.add(resume);
  }

  isWaiting(resume: () => void): boolean {
    return this.#waiting.has(resume);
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
