/**
 * The calls of one node that wait for its thread. Without this line they would wait in the sockets,
 * where their age is unknown, and where they would hold up heartbeats and replies.
 *
 * The node runs calls for a time slice, and then pauses to read its sockets and to send its replies.
 */
import { SERVICES } from '../../limits/services.ts';
import type { Clock } from '../../ports.ts';
import { CallQueue, type QueuedCall } from './call-queue.ts';
import { sliceMs } from './overload.ts';

export class CallLine {
  readonly #queue = new CallQueue();
  readonly #clock: Clock;
  /** When the first call of this tick was read. */
  #tickAt: number | undefined;
  /** True from the end of a slice until the line is empty and the node has had a pause. */
  #isPaused = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#queue.bytes;
  }

  /** Whether a call that has just been read may start at once. */
  admits(now: number): boolean {
    if (this.#tickAt === undefined) {
      this.#tickAt = now;
      this.#clock.endOfTurn(this.#endTick);
    }
    return !this.#isPaused && now - this.#tickAt < SERVICES.sliceMs;
  }

  add(call: QueuedCall): void {
    this.#queue.add(call);
    if (!this.#isPaused) this.#pause();
  }

  /** Gives the oldest calls their turn, without a pause. */
  runWhile(isDue: (oldest: QueuedCall) => boolean): void {
    const queue = this.#queue;
    while (queue.first && isDue(queue.first)) queue.first.takeTurn();
  }

  readonly #endTick = (): void => {
    const tookMs = this.#clock.now() - (this.#tickAt ?? 0);
    this.#tickAt = undefined;
    if (tookMs >= SERVICES.sliceMs && !this.#isPaused) this.#pause();
  };

  #pause(pausedAt = this.#clock.now()): void {
    this.#isPaused = true;
    const { bytes } = this.#queue;
    this.#clock.afterPoll(() => {
      const pauseMs = this.#clock.now() - pausedAt;
      // One poll reads only a part of a socket's backlog, which is few calls if they are large.
      const { first } = this.#queue;
      const hasMore = first && this.#queue.bytes - bytes >= SERVICES.backlogBytes;
      if (hasMore && pauseMs < sliceMs(pauseMs, first)) this.#pause(pausedAt);
      else this.#runSlice(pauseMs);
    });
  }

  #runSlice(pauseMs: number): void {
    const startedAt = this.#clock.now();
    const tookMs = () => this.#clock.now() - startedAt;
    this.runWhile((next) => tookMs() < sliceMs(pauseMs, next));
    if (this.#queue.first || tookMs() >= SERVICES.sliceMs) this.#pause();
    else this.#isPaused = false;
  }
}
