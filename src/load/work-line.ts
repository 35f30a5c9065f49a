/**
 * Runs the application's code in time slices, so that heartbeats, lease renewals, probes and
 * signals get the thread between them. The nodes that share a thread share one line.
 *
 * Work starts at once while a slice lasts. Later work waits in its lane, and the line then
 * alternates between a pause, in which the event loop polls, and a slice that the lanes share
 * equally. These invariants hold:
 *
 * - The work of one lane starts in the order of `fair-lane.ts`.
 * - The line never drops work, and a further slice is planned whenever work waits.
 * - Work that has waited runs without an async context.
 *
 * No time passes during the handlers of a simulation, so work hardly ever waits there.
 */
import { LINE } from '../limits/line.ts';
import type { Clock } from '../ports.ts';
import { atEndOfPoll } from '../support/planned.ts';
import { runWithoutContext } from '../system/no-context.ts';
import { DelayTimers } from './delay-timers.ts';
import { FairLane, type Origin } from './fair-lane.ts';
import { LANE, type Lane } from './lanes.ts';
import { sliceLeftMs, sliceMs, type TimedCall } from './overload.ts';
import { type Receiver, ThreadGauge } from './thread-gauge.ts';

/** When some work has arrived: by the monotonic clock, and by the `busyMs` of the gauge. */
export interface Arrival {
  readonly at: number;
  readonly busyMs: number;
}

interface Task extends Arrival {
  readonly run: () => void;
  readonly bytes: number;
}

export class WorkLine {
  readonly gauge = new ThreadGauge();
  readonly timers: DelayTimers = new DelayTimers(this);
  /** The size of the waiting messages. */
  bytes = 0;
  /** Whether messages wait. This and `hasWaited` are fields, because every message reads them. */
  hasMessages = false;
  /** Whether the present message has waited in the line. Only then can its ask meet an obstacle. */
  hasWaited = false;
  readonly #clock: Clock;
  readonly #messages = new FairLane<Task>();
  readonly #lanes = [
    this.#messages,
    new FairLane<Task>(),
    new FairLane<Task>(),
    new FairLane<Task>(),
  ] as const;
  /** The task that runs, or null outside the tasks that have waited. */
  #current: Task | null = null;
  /** The last reading of the clock. */
  #now = 0;
  /** When the last work that was measured has ended. */
  #workedAt = 0;
  /** When the present slice ends, or the share of the lane that runs. */
  #sliceEndsAt = Number.NEGATIVE_INFINITY;
  /** Whether the event loop has polled since `admits` last began a slice. */
  #hasPolled = true;
  /** Whether a slice for waiting work is planned, or is running. */
  #isSlicing = false;
  /** The number of messages that `admitsMessage` still admits without reading the clock. */
  #uncheckedCount = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  // ---- starting work ----------------------------------------------------------------------------

  /** Whether work may start at once. Otherwise the caller must pass it to `add`. */
  admits(lane: Lane): boolean {
    const now = this.#clock.now();
    this.#now = now;
    // After a miss all work goes through the line, because only there is all of it measured.
    if (this.gauge.missedMs !== null) return false;
    if (this.#isSlicing && this.#lanes[lane].length > 0) return false;
    if (now < this.#sliceEndsAt) return true;
    if (this.#isSlicing || !this.#hasPolled) return false;
    this.#sliceEndsAt = now + LINE.sliceMs;
    this.#hasPolled = false;
    atEndOfPoll(this.#clock, this.#polled);
    return true;
  }

  readonly #polled = (): void => {
    this.#hasPolled = true;
  };

  /**
   * As `admits`, for a message. Reading the clock is a notable part of the cost of a small ask, so
   * after a quick message the next few of the same record start unchecked.
   */
  admitsMessage(): boolean {
    this.#uncheckedCount -= 1;
    if (this.#uncheckedCount >= 0) return true;
    const before = this.#now;
    const isAdmitted = this.admits(LANE.messages);
    const wasQuick = this.#now - before < LINE.quickCheckMs;
    this.#uncheckedCount = isAdmitted && wasQuick ? LINE.uncheckedMessages : 0;
    return isAdmitted;
  }

  /** Makes the next message read the clock, because any time may have passed since the last. */
  beginRecord(): void {
    this.#uncheckedCount = 0;
  }

  /** Runs work right after `admits` has admitted it, or as part of a task, and counts its time. */
  measure<T>(run: () => T): T {
    if (this.#current) return run();
    const since = this.#now;
    try {
      return run();
    } finally {
      this.#count(since);
    }
  }

  /** Lets work wait in a lane. What `run` throws is an uncaught exception, as in a timer. */
  add(lane: Lane, run: () => void, sender?: Origin['sender']): void {
    this.#lanes[lane].push(this.#task(lane, run), { sender });
  }

  /** As `add`, for a message or a delay. */
  addMessage(run: () => void, origin: Origin, bytes = 0): void {
    this.#messages.push(this.#task(LANE.messages, run, bytes), origin);
  }

  /** Lets a message that was held elsewhere wait before the others, which have arrived later. */
  addHeld(run: () => void): void {
    this.#messages.pushFirst(this.#task(LANE.messages, run));
  }

  /** Creates a task, and plans a slice for it if none is planned. */
  #task(lane: Lane, run: () => void, bytes = 0): Task {
    const at = this.#clock.now();
    this.#uncheckedCount = 0;
    this.bytes += bytes;
    this.hasMessages ||= lane === LANE.messages;
    if (!this.#isSlicing) {
      this.gauge.idled(at - this.#workedAt);
      this.#pause(at);
    }
    return { run, bytes, at, busyMs: this.gauge.busyMs };
  }

  /** Whether the work of other senders waits. */
  hasOthersThan(sender: Origin['sender']): boolean {
    return this.#lanes.some((lane) => lane.hasOthersThan(sender));
  }

  /** Whether work that can be divided should let its rest wait. */
  get isSpent(): boolean {
    return this.#clock.now() >= this.#sliceEndsAt;
  }

  /** Called when an ask starts. Its reply leaves only after the slice, which must end in time. */
  shortenSlice(ask: TimedCall): void {
    this.#sliceEndsAt = Math.min(this.#sliceEndsAt, this.#now + sliceLeftMs(ask));
  }

  // ---- the order of messages --------------------------------------------------------------------

  /** Calls `run` after the waiting messages, or only after those of a sender or for a subject. */
  afterMessages(run: () => void, origin: Origin = {}): void {
    if (this.hasMessages) this.addMessage(run, origin);
    else run();
  }

  /** Runs waiting messages now, without a pause, for as long as `isDue` holds. */
  runMessagesWhile(isDue: () => boolean): void {
    while (this.hasMessages && isDue()) {
      this.#now = this.#clock.now();
      this.#runNext(this.#messages);
    }
  }

  /** Whether anything waits that a stop has to run before its time counts. Effects are stored. */
  get hasBacklog(): boolean {
    return this.#lanes.some((lane, index) => index !== LANE.effects && lane.length > 0);
  }

  get hasEffects(): boolean {
    return this.#lanes[LANE.effects].length > 0;
  }

  /** Calls `run` after the waiting messages, and after the turns that follow from them. */
  afterBacklog(run: () => void): void {
    const pass = (lane: Lane, next: () => void) => () =>
      // An entity asks for its turn at the end of the tick in which it has got a message.
      this.add(lane, () => this.#clock.endOfTurn(next));
    pass(LANE.messages, pass(LANE.asks, pass(LANE.transitions, run)))();
  }

  // ---- the ask in the message that is being dispatched ------------------------------------------

  /** When the message was read. That is `now`, unless it has waited. */
  arrivalAt(now: number): Arrival {
    return this.#current ?? { at: now, busyMs: this.gauge.busyMs };
  }

  /** Why the ask must not start, or null. Pass no receiver if it makes its own refusals. */
  obstacleOf(timeoutMs: number, receiver: Receiver | null): 'timeout' | 'overloaded' | null {
    const task = this.#current;
    if (task === null) return null;
    const ask: TimedCall = { readAt: task.busyMs, timeoutMs };
    if (this.#now - task.at >= timeoutMs) {
      this.gauge.expired(ask, this.#now);
      return 'timeout';
    }
    if (receiver !== null && this.gauge.refuses(ask, receiver)) return 'overloaded';
    this.shortenSlice(ask);
    return null;
  }

  // ---- the slices of waiting work ---------------------------------------------------------------

  #pause(pausedAt: number): void {
    this.#isSlicing = true;
    atEndOfPoll(this.#clock, () => this.#runSlice(pausedAt));
  }

  /**
   * The pause after a full slice. A statement to the store needs several iterations of the event
   * loop, and would time out if each of them had to wait for a slice.
   */
  #rest(workedMs: number): void {
    const pausedAt = this.#now;
    const resume = () => this.#clock.afterPoll(() => this.#runSlice(pausedAt));
    this.#clock.setTimeout(resume, LINE.restShare * workedMs);
  }

  #runSlice(pausedAt: number): void {
    const startedAt = this.#clock.now();
    this.#now = startedAt;
    const lanes = this.#lanes.filter(({ length }) => length > 0);
    const lengthMs = this.#sliceMsAfter(this.#now - pausedAt);
    const endsAt = this.#now + lengthMs;
    try {
      for (const [index, lane] of lanes.entries()) {
        // Later lanes share what a lane leaves unused, because each pause costs a statement to the
        // store and a write to each link. A lane that overruns takes nothing away from them.
        const restMs = (endsAt - this.#now) / (lanes.length - index);
        this.#sliceEndsAt = this.#now + Math.max(restMs, lengthMs / lanes.length);
        while (lane.length > 0 && this.#now < this.#sliceEndsAt) {
          this.#runNext(lane);
          if (lane.needsPause) break;
        }
      }
    } finally {
      // A slice that was used up is followed by a pause, even if no work waits any more.
      const isSpent = lanes.length > 0 && this.#now >= this.#sliceEndsAt;
      if (isSpent) this.#rest(Math.min(lengthMs, this.#now - startedAt));
      else if (this.#lanes.some(({ length }) => length > 0)) this.#pause(this.#now);
      else this.#isSlicing = false;
      this.#workedAt = this.#now;
    }
  }

  #sliceMsAfter(pauseMs: number): number {
    const wantedMs = Math.max(LINE.sliceMs, sliceMs(pauseMs));
    const timeoutMs = this.gauge.missedMs;
    // An answer may need several trips to the store, and each of them waits for a slice to end.
    return timeoutMs === null ? wantedMs : Math.min(wantedMs, sliceLeftMs({ timeoutMs }) / 2);
  }

  #runNext(lane: FairLane<Task>): void {
    const task = lane.shift();
    if (task === undefined) return;
    // A task may stop its node, which runs the remaining messages from within that task.
    const [outer, since] = [this.#current, this.#now];
    this.bytes -= task.bytes;
    this.hasMessages = this.#messages.length > 0;
    this.#current = task;
    this.hasWaited = true;
    try {
      runWithoutContext(task.run);
    } finally {
      this.#current = outer;
      this.hasWaited = outer !== null;
      this.#count(since);
      lane.charge(this.#now - since);
    }
  }

  #count(since: number): void {
    this.#now = this.#clock.now();
    this.#workedAt = this.#now;
    this.gauge.worked(this.#now - since);
  }
}
