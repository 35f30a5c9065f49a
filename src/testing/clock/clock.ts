import type { Clock, Timer } from '../../ports.ts';
import { EventHeap } from './event-heap.ts';
import { type ClockEvent, type EventKind, NodeClock, timerDelayMs } from './node-clock.ts';
import { SimulationError } from './simulation-error.ts';
import { assertValid, CALLBACK, LIMIT, SHIFT, SPAN } from './simulation-schema.ts';

/** Called with the clock of the event's node, or with null for an event of the network. */
export type EventWatcher = (node: NodeClock | null) => void;

export interface TestClockOptions {
  /** The first value of `wallNow`, in milliseconds since 1970. Default: the start of 2026. */
  readonly startWallMs?: number;
  /**
   * The limit for events at one virtual moment. Default 100,000. More events throw the
   * `SimulationError` `clock_stuck`, because the likely cause is a timer with no delay that keeps
   * rescheduling itself.
   */
  readonly maxEventsPerMoment?: number;
}

const MAX_EVENTS_PER_MOMENT = 100_000;

/** 2026-01-01T00:00:00Z. A fixed date makes runs repeatable. */
const START_WALL_MS = 1_767_225_600_000;

/**
 * A virtual clock for any number of nodes. Time moves only in calls of `advance`, `advanceTo` and
 * `runNext`, from one event to the next.
 *
 * Each clock from `node()` can be frozen, thawed and stopped alone, like a process.
 */
export class TestClock implements Clock {
  readonly machineStartedAt = 0;
  /**
   * Whether to check the invariants of a node's objects after each of its events. chartmesh's own
   * simulations set it before they start a node.
   *
   * @internal
   */
  checksInvariants = false;
  #nowMs = 0;
  #wallMs: number;
  #order = 0;
  #pending = 0;
  #endOfTurnQueue: { node: NodeClock | null; run: () => void }[] = [];
  #isFiring = false;
  #latest: NodeClock | null = null;
  #momentMs = 0;
  #eventsNow = 0;
  #watchers: readonly EventWatcher[] = [];
  readonly #maxEventsPerMoment: number;
  readonly #heap = new EventHeap<ClockEvent>();

  constructor(options: TestClockOptions = {}) {
    this.#wallMs = options.startWallMs ?? START_WALL_MS;
    this.#maxEventsPerMoment = options.maxEventsPerMoment ?? MAX_EVENTS_PER_MOMENT;
  }

  now(): number {
    return this.#nowMs;
  }

  wallNow(): number {
    return this.#wallMs + this.#nowMs;
  }

  /**
   * Shifts the wall-clock time of all nodes by `byMs`, without any effect on `now`.
   *
   * @throws SimulationError `invalid_argument` unless `byMs` is a finite number
   */
  jumpWall(byMs: number): void {
    assertValid('byMs', SHIFT, byMs);
    this.#wallMs += byMs;
  }

  /** Number of waiting timers and deliveries, including the events of frozen nodes. */
  get pending(): number {
    return this.#pending;
  }

  /**
   * The clock of the node that ran the latest callback. Null if that callback belonged to no node.
   */
  get latest(): NodeClock | null {
    return this.#latest;
  }

  /** Creates a clock for another node. `wallOffsetMs` shifts the node's wall-clock time. */
  node(wallOffsetMs = 0, name = ''): NodeClock {
    return new NodeClock(this, wallOffsetMs, name);
  }

  /**
   * Calls `watch` after each event and its end-of-tick callbacks, until the returned function is
   * called.
   *
   * @throws SimulationError `invalid_argument` unless `watch` is a function
   */
  onEvent(watch: EventWatcher): () => void {
    assertValid('the watcher', CALLBACK, watch);
    this.#watchers = [...this.#watchers, watch];
    return () => {
      this.#watchers = this.#watchers.filter((other) => other !== watch);
    };
  }

  /** A delay of 0 ms is due at once. As in Node.js, a negative or invalid delay counts as 1 ms. */
  setTimeout(fire: () => void, delayMs: number): Timer {
    return this.schedule(fire, timerDelayMs(delayMs), 'timer', null);
  }

  clearTimeout(timer: Timer): void {
    if (isClockEvent(timer)) this.cancel(timer);
  }

  endOfTurn(run: () => void): void {
    this.queueTurn(run, null);
  }

  /** Calls `run` after all events that are due now, since those were scheduled earlier. */
  afterPoll(run: () => void): void {
    this.schedule(run, 0, 'timer', null);
  }

  /**
   * Runs the pending end-of-tick callbacks, which is needed after a test has called a node
   * directly, outside a simulated event. Returns whether there were any.
   */
  settle(): boolean {
    // While an event is running, its end-of-tick callbacks have to wait until it ends.
    const isEnd = !this.#isFiring && this.#endOfTurnQueue.length > 0;
    if (isEnd) this.#endTurn();
    return isEnd;
  }

  /**
   * Advances to the next event that is due by `untilMs`, and runs it. Returns false if there is
   * none.
   *
   * @throws SimulationError `invalid_argument` unless `untilMs` is a number of ms
   */
  runNext(untilMs: number = Number.POSITIVE_INFINITY): boolean {
    // This runs before every event, so only an infinite or invalid number gets the full check.
    if (!Number.isFinite(untilMs)) assertValid('untilMs', LIMIT, untilMs);
    this.settle();
    // Only now have the promises of the previous event settled.
    if (this.checksInvariants) this.#latest?.checkInvariants();
    for (let next = this.#heap.peek(); next && next.atMs <= untilMs; next = this.#heap.peek()) {
      this.#heap.pop();
      if (!isWaiting(next)) continue;
      this.#nowMs = next.atMs;
      if (next.node?.hold(next)) continue;
      this.#fire(next);
      return true;
    }
    return false;
  }

  /**
   * Lets time pass, and runs all events on the way.
   *
   * @throws SimulationError `invalid_argument` unless `byMs` is a finite number of ms, 0 or more
   */
  advance(byMs: number): void {
    assertValid('byMs', SPAN, byMs);
    this.advanceTo(this.#nowMs + byMs);
  }

  /**
   * Lets time pass until a virtual time in ms. A past time has no effect.
   *
   * @throws SimulationError like `advance`
   */
  advanceTo(endMs: number): void {
    assertValid('endMs', SHIFT, endMs);
    while (this.runNext(endMs));
    this.#nowMs = Math.max(this.#nowMs, endMs);
  }

  /** Schedules an event. Used by `NodeClock` and the memory network. */
  schedule(fire: () => void, delayMs: number, kind: EventKind, node: NodeClock | null): ClockEvent {
    const atMs = this.#nowMs + Math.max(0, delayMs);
    const event: ClockEvent = { atMs, order: this.#order++, kind, node, fire, state: 'waiting' };
    this.#pending += 1;
    this.#heap.push(event);
    return event;
  }

  /** Makes an event that was held back for a frozen node due now. Used by `NodeClock`. */
  release(event: ClockEvent): void {
    event.atMs = this.#nowMs;
    event.order = this.#order++;
    event.state = 'waiting';
    this.#heap.push(event);
  }

  cancel(event: ClockEvent): void {
    if (event.state === 'over' || event.node?.stopped) return;
    event.state = 'over';
    this.#pending -= 1;
    event.node?.forget(event);
    // Most timers are cancelled long before their time, and must not fill the heap.
    if (this.#heap.size > 1_024 && this.#heap.size > 4 * this.#pending) {
      this.#heap.keep(isWaiting);
    }
  }

  /**
   * Subtracts `count` events of a stopped node, which will never run, from the number of pending
   * events. Used by `NodeClock`.
   */
  disown(count: number): void {
    this.#pending -= count;
  }

  queueTurn(run: () => void, node: NodeClock | null): void {
    this.#endOfTurnQueue.push({ node, run });
  }

  #fire(event: ClockEvent): void {
    event.state = 'over';
    this.#pending -= 1;
    event.node?.forget(event);
    this.#isFiring = true;
    this.#latest = event.node;
    try {
      this.#countEvent(event.node);
      event.fire();
      this.#endTurn();
    } finally {
      this.#isFiring = false;
    }
    for (const watch of this.#watchers) watch(event.node);
  }

  #endTurn(): void {
    while (this.#endOfTurnQueue.length > 0) {
      const batch = this.#endOfTurnQueue;
      this.#endOfTurnQueue = [];
      for (const { node, run } of batch) {
        this.#latest = node;
        this.#countEvent(node);
        if (node) node.runTurn(run);
        else run();
      }
    }
  }

  #countEvent(node: NodeClock | null): void {
    if (this.#nowMs !== this.#momentMs) {
      this.#momentMs = this.#nowMs;
      this.#eventsNow = 0;
    }
    this.#eventsNow += 1;
    if (this.#eventsNow <= this.#maxEventsPerMoment) return;
    this.#eventsNow = 0;
    const who = node?.name || 'the network';
    throw new SimulationError(
      'clock_stuck',
      `${who} keeps the clock at ${this.#nowMs} ms by scheduling events for that instant again and again`,
    );
  }
}

function isWaiting({ state, node }: ClockEvent): boolean {
  return state === 'waiting' && !node?.stopped;
}

function isClockEvent(timer: Timer): timer is ClockEvent {
  return typeof timer === 'object' && timer !== null && 'fire' in timer && 'state' in timer;
}
