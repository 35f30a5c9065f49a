/**
 * The calls of one node that wait for its thread. Without this line they would wait in the sockets,
 * where their age is unknown, and where they would hold up heartbeats and replies.
 *
 * The node runs calls for a time slice, and then pauses to read its sockets and to send its
 * replies.
 */
import { atEndOfPoll } from '../actors/association/planned.ts';
import { SERVICES } from '../limits/services.ts';
import type { Clock } from '../ports.ts';
import { CallQueue, type QueuedCall } from './call-queue.ts';
import { sliceMs, type TimedCall } from './overload.ts';

export class CallLine {
  readonly #queue = new CallQueue();
  readonly #clock: Clock;
  /** When the first call of this tick was started. */
  #tickAt: number | undefined;
  /** True from the end of a slice until the line is empty and the node has had a pause. */
  #isPaused = false;
  #isSettling = false;
  /** How many waiting calls of each method have started since the last slice began. */
  readonly #starts = new Map<string, number>();
  /** When the last slice began, and the length of the pause before it. */
  #sliceAt = Number.NEGATIVE_INFINITY;
  #pauseMs = 0;
  /** When that slice ends, judged by the latest call. Calls may still arrive and use it. */
  #sliceEndsAt = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get bytes(): number {
    return this.#queue.bytes;
  }

  /** True from a call of `letSettle` until the next slice. */
  get isSettling(): boolean {
    return this.#isSettling;
  }

  /** Whether a call may start at once. */
  admits(call: TimedCall, now: number): boolean {
    if (this.#tickAt === undefined) {
      this.#tickAt = now;
      this.#clock.endOfTurn(this.#endTick);
    }
    if (this.#isPaused) return false;
    return this.#isInSlice(call, now) || now - this.#tickAt < SERVICES.sliceMs;
  }

  add(call: QueuedCall): void {
    this.#queue.add(call);
    if (!this.#isPaused) this.#pause();
  }

  /** Notes the start of a waiting call, and returns the count of its method in this slice. */
  countStart(method: string): number {
    const count = (this.#starts.get(method) ?? 0) + 1;
    this.#starts.set(method, count);
    return count;
  }

  /** Ends the slice early, so that the promises of running calls can settle. */
  letSettle(): void {
    this.#isSettling = true;
    if (!this.#isPaused) this.#pause();
  }

  /** Gives the oldest calls their turn, without a pause. */
  runWhile(isDue: (oldest: QueuedCall) => boolean): void {
    const queue = this.#queue;
    while (queue.first && isDue(queue.first)) queue.first.takeTurn();
  }

  #isInSlice(call: TimedCall, now: number): boolean {
    this.#sliceEndsAt = this.#sliceAt + sliceMs(this.#pauseMs, call);
    return now < this.#sliceEndsAt;
  }

  #needsPause(busySince: number): boolean {
    const now = this.#clock.now();
    return now - busySince >= SERVICES.sliceMs && now >= this.#sliceEndsAt;
  }

  readonly #endTick = (): void => {
    const needsPause = this.#needsPause(this.#tickAt ?? 0);
    this.#tickAt = undefined;
    if (needsPause && !this.#isPaused) this.#pause();
  };

  #pause(pausedAt = this.#clock.now()): void {
    this.#isPaused = true;
    const { bytes } = this.#queue;
    const resume = () => {
      const pauseMs = this.#clock.now() - pausedAt;
      // One poll reads only a part of a socket's backlog, which is few calls if they are large.
      const hasMore = this.#queue.bytes - bytes >= SERVICES.backlogBytes;
      if (hasMore && pauseMs < SERVICES.sliceMs) this.#pause(pausedAt);
      else this.#runSlice(pauseMs);
    };
    atEndOfPoll(this.#clock, resume);
  }

  #runSlice(pauseMs: number): void {
    this.#sliceAt = this.#clock.now();
    this.#pauseMs = pauseMs;
    this.#isSettling = false;
    this.#starts.clear();
    this.runWhile((next) => !this.#isSettling && this.#isInSlice(next, this.#clock.now()));
    if (this.#queue.first || this.#isSettling || this.#needsPause(this.#sliceAt)) this.#pause();
    else this.#isPaused = false;
  }
}
