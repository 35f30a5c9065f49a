/**
 * Decides whether the steps of one shard may start new attempts. Before the shard moves to another
 * node, new attempts are held back, so that the move does not have to abort any. The states are:
 *
 * - `open`: every attempt starts.
 * - `draining`: the shard moves as soon as its running attempts have ended. Some new attempts may
 *   still start (see `admits`). The others are held, to start on the node that takes over the
 *   shard. If that would take long, the draining starts over, unless the shard has to move.
 * - `closed`: the shard is moving, or the node is stopping. No attempt starts.
 */
import { STEPS } from '../../limits/steps.ts';
import type { Clock, Timer } from '../../ports.ts';

type GateClock = Pick<Clock, 'now' | 'setTimeout' | 'clearTimeout'>;

/**
 * How long new attempts are held back while the shard waits for a running attempt that may take
 * much longer. After this time the draining starts over, which lets the held attempts start.
 */
const HOLD_MS = 5_000;
/**
 * New attempts are held back for up to this long if all running attempts will have timed out by
 * then, so that the move is certain. A shard whose steps have the default timeout therefore always
 * moves, however busy it is.
 */
const CERTAIN_HOLD_MS = STEPS.timeoutMs;

interface Admitted {
  /** When the attempt times out, on the monotonic clock (`clock.now`). */
  readonly timesOutAt: number;
  predatesDrain: boolean;
}

export class AttemptGate {
  readonly #clock: GateClock;
  readonly #admitted = new Set<Admitted>();
  /**
   * The callbacks of the steps that may not start because the shard is about to move, in arrival
   * order. The set needs no size limit: it has at most one entry for each step of a loaded entity.
   */
  readonly #waiting = new Set<() => void>();
  #state: 'open' | 'draining' | 'closed' = 'open';
  #mustMove = false;
  #holdTimer: Timer = null;

  constructor(clock: GateClock) {
    this.#clock = clock;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  get isDraining(): boolean {
    return this.#state === 'draining';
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
   * Registers `resume` to be called once attempts may start again, because the shard's move is
   * cancelled or the draining starts over.
   */
  wait(resume: () => void): void {
    this.#waiting.add(resume);
    this.#boundHold();
  }

  stopWaiting(resume: () => void): void {
    this.#waiting.delete(resume);
  }

  /**
   * With `mustMove`, attempts are held for as long as it takes, so that the shard moves within
   * twice the longest `timeoutMs`. Without it, a shard that is never idle may stay on this node.
   */
  drain(mustMove = false): void {
    if (this.#state === 'open') this.#state = 'draining';
    this.#mustMove = mustMove;
    if (mustMove) this.stopTimer();
    else this.#boundHold();
  }

  close(): void {
    this.#state = 'closed';
    this.stopTimer();
  }

  open(): void {
    this.#state = 'open';
    this.stopTimer();
    this.#resumeAll();
  }

  stopTimer(): void {
    if (this.#holdTimer !== null) this.#clock.clearTimeout(this.#holdTimer);
    this.#holdTimer = null;
  }

  #boundHold(): void {
    if (!this.isDraining || this.#mustMove || this.#waiting.size === 0) return;
    this.#holdTimer ??= this.#clock.setTimeout(() => this.#reviewHold(), HOLD_MS);
  }

  #reviewHold(): void {
    this.#holdTimer = null;
    if (!this.isBusy || this.#waiting.size === 0) return;
    const running = [...this.#admitted];
    const latestEnd = this.#clock.now() + CERTAIN_HOLD_MS - HOLD_MS;
    if (running.some(({ timesOutAt }) => timesOutAt > latestEnd)) {
      for (const attempt of running) attempt.predatesDrain = true;
    }
    if (running.some(({ predatesDrain }) => predatesDrain)) this.#resumeAll();
    else this.#boundHold();
  }

  #resumeAll(): void {
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const resume of waiting) resume();
  }
}
