/// <reference lib="esnext.disposable" preserve="true" />
import type { Clock, HasInvariants, Timer } from '../../ports.ts';
import type { Due } from './event-heap.ts';
import { assertValid, SHIFT } from './simulation-schema.ts';

/**
 * Timers are distinguished from I/O because a thawed process runs its timers before it reads its
 * sockets.
 */
export type EventKind = 'timer' | 'io';

export interface ClockEvent extends Due {
  atMs: number;
  order: number;
  readonly kind: EventKind;
  readonly node: NodeClock | null;
  readonly fire: () => void;
  state: 'waiting' | 'held' | 'over';
}

/** The members of `TestClock` that a node's clock uses. */
interface SharedClock extends Pick<Clock, 'now' | 'wallNow' | 'clearTimeout'> {
  readonly checksInvariants: boolean;
  schedule(fire: () => void, delayMs: number, kind: EventKind, node: NodeClock): Timer;
  queueTurn(run: () => void, node: NodeClock): void;
  release(event: ClockEvent): void;
  disown(count: number): void;
}

/** A node's clock on a shared `TestClock`. It can be frozen, thawed and stopped like a process. */
export class NodeClock implements Clock {
  /** The node's name, as shown in error messages. */
  readonly name: string;
  /** When the node's host booted. Each simulated node runs on its own host. */
  readonly machineStartedAt: number;
  /** @internal */
  skippedUntilMs = Number.NEGATIVE_INFINITY;
  readonly #clock: SharedClock;
  #wallOffsetMs: number;
  #state: 'running' | 'frozen' | 'stopped' = 'running';
  /**
   * The pending timers and deliveries are only counted, because keeping them in sets would cost
   * more time than the rest of the clock.
   */
  #timers = 0;
  #deliveries = 0;
  /**
   * The number of deliveries that are due now but have not run, such as the data left after a read.
   * `afterPoll` waits for them.
   */
  #unread = 0;
  #held: ClockEvent[] = [];
  #heldTurns: (() => void)[] = [];
  /** The references are weak, because some simulations check what stays in memory. */
  readonly #watched = new Set<WeakRef<HasInvariants>>();

  constructor(clock: SharedClock, wallOffsetMs: number, name: string) {
    this.#clock = clock;
    this.#wallOffsetMs = wallOffsetMs;
    this.name = name;
    this.machineStartedAt = clock.now();
  }

  /**
   * Monotonic time. It keeps advancing while the node is frozen, like a real clock during SIGSTOP.
   */
  now(): number {
    return this.#clock.now();
  }

  wallNow(): number {
    return this.#clock.wallNow() + this.#wallOffsetMs;
  }

  /**
   * Shifts the wall-clock time of this node by `byMs`.
   *
   * @throws SimulationError `invalid_argument` unless `byMs` is a finite number
   */
  jumpWall(byMs: number): void {
    assertValid('byMs', SHIFT, byMs);
    this.#wallOffsetMs += byMs;
  }

  /** The offset of this node's wall-clock time from the shared clock's, in ms. */
  get wallOffsetMs(): number {
    return this.#wallOffsetMs;
  }

  get frozen(): boolean {
    return this.#state === 'frozen';
  }

  /** The number of the node's pending timers, not counting pending network deliveries. */
  get pending(): number {
    return this.#timers;
  }

  get stopped(): boolean {
    return this.#state === 'stopped';
  }

  /** A delay of 0 ms is due at once. As in Node.js, a negative or invalid delay counts as 1 ms. */
  setTimeout(fire: () => void, delayMs: number): Timer {
    return this.#schedule(fire, timerDelayMs(delayMs), 'timer');
  }

  clearTimeout(timer: Timer): void {
    this.#clock.clearTimeout(timer);
  }

  endOfTurn(run: () => void): void {
    if (this.#state !== 'stopped') this.#clock.queueTurn(run, this);
  }

  afterPoll(run: () => void): void {
    const runOnceRead = () => (this.#unread > 0 ? this.afterPoll(run) : run());
    this.#schedule(runOnceRead, 0, 'timer');
  }

  /** Delivers data from the in-memory network to the node. After a thaw, the timers run first. */
  deliver(run: () => void, delayMs = 0): void {
    if (delayMs > 0) {
      this.#schedule(run, delayMs, 'io');
      return;
    }
    this.#unread += 1;
    const read = () => {
      this.#unread -= 1;
      run();
    };
    this.#schedule(read, 0, 'io');
  }

  /** Stops all callbacks until `thaw`, like SIGSTOP. */
  freeze(): void {
    if (this.#state === 'running') this.#state = 'frozen';
  }

  /** Continues like SIGCONT. Overdue timers run first, then overdue deliveries, each in order. */
  thaw(): void {
    if (this.#state !== 'frozen') return;
    this.#state = 'running';
    for (const run of this.#heldTurns.splice(0)) this.#clock.queueTurn(run, this);
    const late = this.#held.splice(0).filter(({ state }) => state === 'held');
    for (const kind of ['timer', 'io'] as const) {
      for (const event of late) if (event.kind === kind) this.#clock.release(event);
    }
  }

  /** Ends the node like SIGKILL. None of its callbacks runs again. */
  stop(): void {
    if (this.#state === 'stopped') return;
    this.#state = 'stopped';
    this.#clock.disown(this.#timers + this.#deliveries);
    this.#timers = 0;
    this.#deliveries = 0;
    this.#held = [];
    this.#heldTurns = [];
  }

  /** Calls `stop` at the end of the block that declares this object with `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.stop();
  }

  /** Returns true if the event must wait for `thaw`. Used by `TestClock`. */
  hold(event: ClockEvent): boolean {
    if (this.#state !== 'frozen') return false;
    event.state = 'held';
    this.#held.push(event);
    return true;
  }

  /** Called by `TestClock` when the event has run or was cancelled. */
  forget(event: ClockEvent): void {
    if (event.kind === 'timer') this.#timers -= 1;
    else this.#deliveries -= 1;
  }

  /** Runs an end-of-tick callback of this node. Used by `TestClock`. */
  runTurn(run: () => void): void {
    if (this.#state === 'running') run();
    else if (this.#state === 'frozen') this.#heldTurns.push(run);
  }

  /** @internal */
  watchInvariants(owner: HasInvariants): void {
    if (this.#clock.checksInvariants) this.#watched.add(new WeakRef(owner));
  }

  /** Throws if an invariant of a watched object is broken. Used by `TestClock`. @internal */
  checkInvariants(): void {
    // A frozen node may be in the middle of a tick.
    if (this.#state !== 'running') return;
    for (const watched of this.#watched) {
      const owner = watched.deref();
      if (!owner) this.#watched.delete(watched);
      const invariants = owner?.invariants();
      for (const statement in invariants) {
        if (!invariants[statement])
          throw new Error(`broken invariant of ${owner?.constructor.name}: ${statement}`);
      }
    }
  }

  #schedule(fire: () => void, delayMs: number, kind: EventKind): Timer {
    // A test may still call a stopped node. Its new timers never run.
    if (this.#state === 'stopped') return null;
    if (kind === 'timer') this.#timers += 1;
    else this.#deliveries += 1;
    return this.#clock.schedule(fire, delayMs, kind, this);
  }
}

/** Replaces a negative or invalid delay by 1 ms, as Node.js does. */
export function timerDelayMs(delayMs: number): number {
  return delayMs >= 0 ? delayMs : 1;
}
