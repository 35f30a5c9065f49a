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

type IsDue = (oldest: QueuedCall) => boolean;

export class CallLine {
  readonly #queue = new CallQueue();
  readonly #clock: Clock;
  /** When the first call of this tick was started. */
  #tickAt: number | undefined;
  /** True from the end of a slice until the line is empty and the node has had a pause. */
  #isPaused = false;
  /** Set while the line waits for the microtasks, and holds the runs that continue afterwards. */
  #postponed: IsDue[] | null = null;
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

  /** Gives the oldest calls their turn, without a pause. */
  runWhile(isDue: IsDue): void {
    const queue = this.#queue;
    while (queue.first && isDue(queue.first)) {
      if (this.#postponed) return void this.#postponed.push(isDue);
      queue.first.takeTurn();
    }
  }

  /** Starts no further call until the microtasks have run, in which quick `async` methods end. */
  letSettle(): void {
    if (this.#postponed) return;
    const runs: IsDue[] = [];
    this.#postponed = runs;
    const resume = () => {
      this.#postponed = null;
      for (const isDue of runs) this.runWhile(isDue);
    };
    // Only a tick that is requested from a microtask runs after all microtasks.
    void Promise.resolve().then(() => this.#clock.endOfTurn(resume));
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
    // A virtual clock may end a pause without running any microtask.
    this.#postponed = null;
    this.runWhile((next) => this.#isInSlice(next, this.#clock.now()));
    if (this.#queue.first || this.#needsPause(this.#sliceAt)) this.#pause();
    else this.#isPaused = false;
  }
}
