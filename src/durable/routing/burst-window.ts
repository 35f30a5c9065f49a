/**
 * Flow control for creations and posts. A burst is all calls of one tick of the event loop, as from
 * a `Promise.all` over many jobs. If they were all sent immediately, they would block the receiving
 * node, and time out together. So each destination has a window: a maximum number of calls in
 * flight. Further calls wait in this process.
 *
 * Each kind has its own queue (lane) in a window, because one kind may be blocked by its `maxAwake`
 * or by its store. A lane may always use an equal share of the window, even if other lanes have
 * filled it.
 *
 * Asks bypass the window, because the reply to one ask may depend on a later ask. A call with a
 * short timeout or a signal bypasses it too, because waiting for earlier calls might exceed the
 * caller's deadline.
 */
import { Deadlines } from '../../actors/association/deadlines.ts';
import { EntityError, type EntityErrorReason } from '../../errors/durable.ts';
import { DURABLE } from '../../limits/durable.ts';
import type { WorkLine } from '../../load/work-line.ts';
import type { Clock } from '../../ports.ts';
import { sumOf } from '../../support/sum-of.ts';
import { atMost } from '../../support/timers.ts';
import { BurstDeadline, type Progress, type Tick, Ticks } from './burst-deadline.ts';

/**
 * The maximum number of entities with calls in flight to one destination. It equals the number of
 * writes that fit into one statement of the store.
 */
const WINDOW = DURABLE.maxBatch;
/**
 * A stopping node waits for the delayed calls for up to 10 s, and gives up after 2 s without
 * progress. That period is measured as a number of checks, so that a blocked event loop is not
 * mistaken for an outage.
 */
const DRAIN = { checkMs: 250, maxIdleChecks: 8, maxMs: 10_000 };
/**
 * The errors that do not count as progress of a queue. Any other error, such as `exists`, proves
 * that the destination is processing calls.
 */
const NO_PROGRESS: readonly EntityErrorReason[] = [
  'timeout',
  'store',
  'not_served',
  'stopped',
  'cancelled',
  'overloaded',
];

/** The cause of a timeout in the queue. Calls share it, because a stack trace is slow to create. */
const UNSENT = new Error('the call was not sent, because earlier calls were still pending');

export interface BurstCall {
  readonly kind: string;
  /** The receiver, as `kind/key`. */
  readonly entity: string;
  readonly deadline: BurstDeadline;
  readonly signal: AbortSignal | null | undefined;
  /**
   * The name of the destination, which selects the call's window. It may change while the call
   * waits, as when a shard moves.
   */
  destination(): string;
  /** Called before the call waits. If it returns false, the call is sent at once. */
  prepareToWait?(): boolean;
  /** Sends the call. It must not throw. */
  send(): Promise<unknown>;
  /** Creates the error of a call that was never sent. */
  failure(reason: EntityErrorReason, cause?: unknown): Error;
}

interface Destination {
  readonly name: string;
  /** The lanes with pending calls, by kind. */
  readonly lanes: Map<string, Lane>;
  /** The number of the window's slots that are in use, by all lanes together. */
  taken: number;
}

class Lane implements Progress {
  readonly destination: Destination;
  readonly kind: string;
  progressAt = Number.NEGATIVE_INFINITY;
  /** The calls in flight, by entity. One entity's calls run in order, and take one slot. */
  readonly sent = new Map<string, number>();
  /** The waiting calls of each tick. `oldest` is a live iterator, which skips deleted calls. */
  readonly bursts = new Map<Tick, { calls: Set<Held>; oldest: Iterator<Held, undefined> }>();
  willRefill = false;

  constructor(destination: Destination, kind: string) {
    this.destination = destination;
    this.kind = kind;
  }

  /**
   * Whether a new call may be sent immediately. This ignores the lane's share of the window,
   * because the number of lanes is not known until the caller has made all calls of its tick.
   */
  get hasRoom(): boolean {
    return this.bursts.size === 0 && (this.destination.taken < WINDOW || this.sent.size === 0);
  }

  get isFull(): boolean {
    const { taken, lanes } = this.destination;
    return taken >= WINDOW && this.sent.size >= WINDOW / lanes.size;
  }
}

interface Held {
  readonly call: BurstCall;
  readonly outcome: PromiseWithResolvers<void>;
  lane: Lane;
  /**
   * Resolves when the call has ended. `drained` creates it when needed. Waiting on `outcome`
   * instead would mark a rejection as handled, even if the application ignores it.
   */
  settled: PromiseWithResolvers<void> | null;
}

export class BurstWindow {
  readonly #clock: Clock;
  readonly #ticks: Ticks;
  readonly #deadlines: Deadlines;
  readonly #destinations = new Map<string, Destination>();
  /** The waiting calls of each entity, in call order. */
  readonly #waiting = new Map<string, Set<Held>>();
  /** The pending calls that wait or have waited. */
  readonly #delayed = new Set<Held>();

  constructor(clock: Clock, line?: WorkLine) {
    this.#clock = clock;
    this.#ticks = new Ticks(clock);
    this.#deadlines = new Deadlines(clock, (now) => this.#expire(now), line);
    clock.watchInvariants?.(this);
  }

  /** Only simulations call this. */
  invariants(): Record<string, boolean> {
    const destinations = [...this.#destinations.values()];
    const lanes = destinations.flatMap((destination) => [...destination.lanes.values()]);
    const queued = sumOf(lanes, ({ bursts }) => sumOf(bursts.values(), ({ calls }) => calls.size));
    return {
      'a destination has one slot taken for each entity with calls in flight': destinations.every(
        (each) => each.taken === sumOf(each.lanes.values(), ({ sent }) => sent.size),
      ),
      'each waiting call is in one lane':
        queued === sumOf(this.#waiting.values(), ({ size }) => size),
      'each waiting call counts as delayed': queued <= this.#delayed.size,
      'each lane has a call in flight, or will be refilled': lanes.every(
        ({ sent, willRefill }) => sent.size > 0 || willRefill,
      ),
      'a call that has ended does not count as delayed':
        lanes.length > 0 || this.#delayed.size === 0,
    };
  }

  /** Returns the deadline of a call that is made now. @throws InvalidArgumentError */
  deadline(timeoutMs: number | undefined): BurstDeadline {
    return new BurstDeadline(this.#ticks.current, this.#clock.now(), timeoutMs);
  }

  /** Sends the call as soon as its window has room, and settles as the call does. */
  run(call: BurstCall): Promise<void> {
    const lane = this.#laneOf(call);
    const mayWait = !call.signal && !call.deadline.isShort;
    if (!lane.hasRoom && mayWait && call.prepareToWait?.() !== false) return this.#hold(call, lane);
    this.flush(call.entity);
    return this.#send(call, lane);
  }

  /** Sends the waiting calls of an entity, so that a later call cannot overtake them. */
  flush(entity: string): void {
    if (this.#waiting.size === 0) return;
    for (const held of this.#waiting.get(entity) ?? []) this.#release(held);
  }

  /**
   * Sends all waiting calls of a kind immediately. Use it when they may not be able to reach a node
   * later.
   */
  flushKind(kind: string): void {
    for (const entity of this.#waiting.keys())
      if (entity.startsWith(`${kind}/`)) this.flush(entity);
  }

  /**
   * Waits for the calls that have been delayed so far, for as long as they make progress (see
   * `DRAIN`). Returns null if there are none.
   */
  drained(): Promise<void> | null {
    return this.#delayed.size === 0 ? null : this.#drain([...this.#delayed]);
  }

  async #drain(calls: readonly Held[]): Promise<void> {
    for (const held of calls) held.settled ??= Promise.withResolvers();
    const all = Promise.all(calls.map(({ settled }) => settled?.promise));
    const until = this.#clock.now() + DRAIN.maxMs;
    let [pending, idleChecks] = [calls, 0];
    while (pending.length > 0 && idleChecks < DRAIN.maxIdleChecks && this.#clock.now() < until) {
      const since = this.#clock.now();
      await atMost(this.#clock, DRAIN.checkMs, all);
      idleChecks = pending.some(({ lane }) => lane.progressAt >= since) ? 0 : idleChecks + 1;
      pending = pending.filter((held) => this.#delayed.has(held));
    }
  }

  /** Fails the waiting calls. */
  stop(): void {
    for (const calls of this.#waiting.values())
      for (const held of calls) this.#fail(held, 'stopped');
  }

  #laneOf(call: BurstCall): Lane {
    const name = call.destination();
    const destination = this.#destinations.get(name) ?? { name, lanes: new Map(), taken: 0 };
    let lane: Lane | undefined = destination.lanes.get(call.kind);
    if (lane === undefined) {
      lane = new Lane(destination, call.kind);
      destination.lanes.set(call.kind, lane);
      this.#destinations.set(name, destination);
    }
    call.deadline.follow(lane);
    return lane;
  }

  #hold(call: BurstCall, lane: Lane): Promise<void> {
    const { entity, deadline } = call;
    const limit = DURABLE.maxOpenRequests;
    if (this.#delayed.size + WINDOW >= limit)
      return Promise.reject(call.failure('overloaded', new RangeError(`the limit is ${limit}`)));
    const held: Held = { call, lane, outcome: Promise.withResolvers(), settled: null };
    this.#delayed.add(held);
    this.#waiting.set(entity, (this.#waiting.get(entity) ?? new Set<Held>()).add(held));
    this.#enqueue(held, lane);
    this.#deadlines.expect(deadline.urgentAt ?? deadline.until);
    return held.outcome.promise;
  }

  #enqueue(held: Held, lane: Lane): void {
    const { tick } = held.call.deadline;
    held.lane = lane;
    if (lane.bursts.get(tick)?.calls.add(held)) return;
    const calls = new Set([held]);
    lane.bursts.set(tick, { calls, oldest: calls.values() });
    this.#changed(lane);
  }

  #dequeue(held: Held): void {
    const { lane, call } = held;
    const calls = lane.bursts.get(call.deadline.tick)?.calls;
    calls?.delete(held);
    if (calls?.size === 0) lane.bursts.delete(call.deadline.tick);
  }

  #remove(held: Held): void {
    const calls = this.#waiting.get(held.call.entity);
    this.#dequeue(held);
    calls?.delete(held);
    if (calls?.size === 0) this.#waiting.delete(held.call.entity);
    if (this.#waiting.size === 0) this.#deadlines.rest();
  }

  #fail(held: Held, reason: EntityErrorReason, cause?: unknown): void {
    this.#remove(held);
    held.outcome.reject(held.call.failure(reason, cause));
    this.#settled(held);
  }

  #settled(held: Held): void {
    this.#delayed.delete(held);
    held.settled?.resolve();
  }

  #release(held: Held): void {
    const { call, lane, outcome } = held;
    if (call.deadline.until <= this.#clock.now()) return this.#fail(held, 'timeout', UNSENT);
    this.#remove(held);
    void this.#send(call, lane)
      .then(outcome.resolve, outcome.reject)
      .then(() => this.#settled(held));
  }

  #send(call: BurstCall, lane: Lane): Promise<void> {
    const { entity } = call;
    if (!lane.sent.has(entity)) lane.destination.taken += 1;
    lane.sent.set(entity, (lane.sent.get(entity) ?? 0) + 1);
    return call.send().then(
      () => this.#ended(entity, lane, true),
      (error: unknown) => {
        const isRefusal = error instanceof EntityError && !NO_PROGRESS.includes(error.reason);
        this.#ended(entity, lane, isRefusal);
        throw error;
      },
    );
  }

  #ended(entity: string, lane: Lane, isProgress: boolean): void {
    const left = (lane.sent.get(entity) ?? 0) - 1;
    if (left > 0) lane.sent.set(entity, left);
    else if (lane.sent.delete(entity)) lane.destination.taken -= 1;
    if (isProgress) lane.progressAt = this.#clock.now();
    this.#changed(lane);
  }

  /** Schedules a refill if the lane needs one, and deletes the lane if it is idle. */
  #changed(lane: Lane): void {
    if (lane.willRefill || lane.isFull) return;
    if (lane.bursts.size > 0) {
      lane.willRefill = true;
      // Let I/O and timers run before the refill, so that a synchronous store cannot keep this node
      // from renewing its lease. By then all replies of a batch have also arrived, so the next
      // calls are sent together and share statements too.
      this.#clock.afterPoll(() => this.#refill(lane));
    } else if (lane.sent.size === 0) {
      const { name, lanes } = lane.destination;
      lanes.delete(lane.kind);
      if (lanes.size === 0) this.#destinations.delete(name);
    }
  }

  /**
   * Fills the lane's free slots. It takes one call from each burst in rotation, so that a single
   * later call need not wait for all of a long burst.
   */
  #refill(lane: Lane): void {
    for (const [tick, burst] of lane.bursts) {
      if (lane.isFull) break;
      // A burst that is added again goes to the end, where this loop visits it again.
      lane.bursts.delete(tick);
      lane.bursts.set(tick, burst);
      const next = burst.oldest.next().value;
      if (next === undefined) break;
      this.#advance(next);
    }
    lane.willRefill = false;
    this.#changed(lane);
  }

  /** Sends a call after the earlier calls of its entity, or moves it to its new destination. */
  #advance(next: Held): void {
    const lane = this.#laneOf(next.call);
    if (lane !== next.lane) {
      this.#dequeue(next);
      return this.#enqueue(next, lane);
    }
    for (const held of this.#waiting.get(next.call.entity) ?? []) {
      this.#release(held);
      if (held === next) return;
    }
  }

  /**
   * Fails the waiting calls that have timed out. It also sends those that have used up half of an
   * explicit timeout, since they may not have time to wait for a slot. If the lane has made no
   * progress, as in an outage, they keep waiting instead, and fail with `delivered: 'no'`. Returns
   * the time of the next check.
   */
  #expire(now: number): number {
    let next = Number.POSITIVE_INFINITY;
    for (const [entity, calls] of this.#waiting) {
      for (const held of calls) {
        const { until, urgentAt, calledAt } = held.call.deadline;
        if (until <= now) this.#fail(held, 'timeout', UNSENT);
        else if (urgentAt !== null && urgentAt > now) next = Math.min(next, urgentAt);
        else if (urgentAt !== null && held.lane.progressAt >= calledAt) this.flush(entity);
        else next = Math.min(next, until);
      }
    }
    return next;
  }
}
