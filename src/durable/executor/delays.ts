import type { AnyActorRef, EventObject } from 'xstate';
import { FIXED } from '../../limits.ts';
import type { Clock, Timer } from '../../ports.ts';

export interface Delay {
  readonly id: string | undefined;
  readonly from: AnyActorRef;
  /** An actor of the entity, or a reference. */
  readonly to: object;
  readonly event: EventObject;
  /** Milliseconds since 1970. */
  readonly due: number;
}

interface Waiting extends Delay {
  /** By the clock that does not jump: a corrected date moves no delay of a running entity. */
  readonly at: number;
}

/** Delayed events of all actors of an entity, the first to come first. */
export class Delays {
  readonly #clock: Clock;
  readonly #deliver: (delay: Delay) => void;
  readonly #passed: (lateMs: number) => void;
  #list: readonly Waiting[] = [];
  #timer: Timer = null;
  #isStopped = false;

  /** `passed` hears of each delay that has passed. */
  constructor(
    clock: Clock,
    deliver: (delay: Delay) => void,
    passed: (lateMs: number) => void = () => {},
  ) {
    this.#clock = clock;
    this.#deliver = deliver;
    this.#passed = passed;
  }

  get all(): readonly Delay[] {
    return this.#list;
  }

  add({ id, from, to, event }: Omit<Delay, 'due'>, delayMs: number): void {
    const due = this.#clock.wallNow() + delayMs;
    this.#insert({ id, from, to, event, due, at: this.#clock.now() + delayMs });
  }

  /** Delays of a record. */
  restore(delays: readonly Delay[]): void {
    const offset = this.#clock.now() - this.#clock.wallNow();
    for (const delay of delays) this.#insert({ at: delay.due + offset, ...delay });
  }

  #insert(delay: Waiting): void {
    // Of two that are due at once, the one scheduled first comes first.
    const after = this.#list.findIndex(({ at }) => at > delay.at);
    this.#list = this.#list.toSpliced(after < 0 ? this.#list.length : after, 0, delay);
    this.#arm();
  }

  cancel(from: AnyActorRef, id: string): void {
    this.#keep((delay) => delay.from !== from || delay.id !== id);
  }

  cancelAll(from: AnyActorRef): void {
    this.#keep((delay) => delay.from !== from);
  }

  #keep(isKept: (delay: Delay) => boolean): void {
    if (this.#list.length > 0) this.#list = this.#list.filter(isKept);
  }

  /** Delivers the events that are due. Events that these schedule wait for the next call. */
  tick(): void {
    const now = this.#clock.now();
    for (const delay of this.#list.filter(({ at }) => at <= now)) {
      // An earlier event of this loop may have cancelled the delay.
      if (!this.#list.includes(delay)) continue;
      this.#list = this.#list.filter((each) => each !== delay);
      this.#passed(now - delay.at);
      this.#deliver(delay);
    }
    this.#arm();
  }

  stop(): void {
    this.#isStopped = true;
    this.#clock.clearTimeout(this.#timer);
  }

  #arm(): void {
    this.#clock.clearTimeout(this.#timer);
    const [first] = this.#list;
    if (first === undefined || this.#isStopped) return;
    const waitMs = Math.max(0, Math.ceil(first.at - this.#clock.now()));
    this.#timer = this.#clock.setTimeout(() => this.tick(), Math.min(waitMs, FIXED.maxTimerMs));
  }
}
