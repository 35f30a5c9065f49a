/**
 * The calls of one node that wait for its thread. Without this line they would wait in the sockets,
 * where their age is unknown, and where they would hold up heartbeats and replies.
 *
 * The node runs calls for a bounded time slice, and then pauses to read its sockets and to send its
 * replies. A stop changes nothing about that.
 */

import { SERVICES } from '../limits/services.ts';
import { sliceLeftMs, sliceMs, type TimedCall } from '../load/overload.ts';
import type { Clock } from '../ports.ts';
import { atEndOfPoll } from '../support/planned.ts';
import { CallOrder } from './call-order.ts';
import type { QueuedCall } from './call-queue.ts';

export class CallLine {
  readonly #calls: CallOrder;
  readonly #clock: Clock;
  readonly #maxBytes: number;
  #sliceEndsAt = Number.NEGATIVE_INFINITY;
  /** Whether a call has started at once in this tick. */
  #isInTick = false;
  /** True from the end of a slice until the line is empty and the node has had a pause. */
  #isPaused = false;
  /** True while the line waits for the microtasks. */
  #isSettling = false;

  constructor(clock: Clock, maxBytes: number) {
    this.#calls = new CallOrder(clock);
    this.#clock = clock;
    this.#maxBytes = maxBytes;
  }

  /** Whether a call may start at once. */
  admits(call: TimedCall, now: number): boolean {
    if (this.#isPaused) return false;
    if (!this.#isInTick) {
      this.#isInTick = true;
      this.#sliceEndsAt = Math.max(this.#sliceEndsAt, now + SERVICES.sliceMs);
      this.#clock.endOfTurn(this.#endTick);
    }
    return this.#fitsInSlice(call, now);
  }

  add(call: QueuedCall): void {
    this.#calls.add(call);
    if (!this.#isPaused) this.#pause();
  }

  /** A full line refuses nothing. Its next calls run now, so that TCP holds further ones back. */
  makeRoom(): void {
    if (this.#isFull) this.#run();
  }

  hasCallReadBy(time: number, from?: object): boolean {
    return this.#calls.hasCallReadBy(time, from);
  }

  /** Starts no further call until the microtasks have run, in which quick `async` methods end. */
  letSettle(): void {
    if (this.#isSettling) return;
    this.#isSettling = true;
    const resume = () => {
      this.#isSettling = false;
      this.#run();
    };
    // Only a tick that is requested from a microtask runs after all microtasks.
    void Promise.resolve().then(() => this.#clock.endOfTurn(resume));
  }

  get #isFull(): boolean {
    return this.#calls.bytes > this.#maxBytes;
  }

  #run(): void {
    this.#calls.runWhile(
      (next, now) => !this.#isSettling && (this.#fitsInSlice(next, now) || this.#isFull),
    );
  }

  /** Also shortens the slice, so that the reply of this call leaves in time. */
  #fitsInSlice(call: TimedCall, now: number): boolean {
    this.#sliceEndsAt = Math.min(this.#sliceEndsAt, now + sliceLeftMs(call));
    return now < this.#sliceEndsAt;
  }

  get #isSliceOver(): boolean {
    return this.#clock.now() >= this.#sliceEndsAt;
  }

  readonly #endTick = (): void => {
    this.#isInTick = false;
    if (!this.#isPaused && this.#isSliceOver) this.#pause();
  };

  #pause(): void {
    this.#isPaused = true;
    const pausedAt = this.#clock.now();
    atEndOfPoll(this.#clock, () => this.#runSlice(pausedAt));
  }

  #runSlice(pausedAt: number): void {
    const now = this.#clock.now();
    this.#sliceEndsAt = now + sliceMs(now - pausedAt);
    // A virtual clock may end a pause without running any microtask.
    this.#isSettling = false;
    this.#run();
    if (this.#calls.bytes > 0 || this.#isSliceOver) this.#pause();
    else this.#isPaused = false;
  }
}
