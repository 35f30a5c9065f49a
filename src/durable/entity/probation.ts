/**
 * Finds work that ends its process. A kill from outside looks the same, and some invocations always
 * run, so the suspects of a node run in ever smaller groups until only one can be to blame.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Deferred } from '../containers/deferred.ts';

/** How many suspects may run together, by the attempts that each has had. */
const TOGETHER = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 1_024, 32, 1, 1] as const;

/** Work with so many attempts has ended its process twice while no other suspect ran. */
export const MAX_ATTEMPTS = TOGETHER.length;

/** A suspect whose process lives for this time is cleared. The next suspects wait as long. */
const PROBATION_MS = 3_000;

interface Seat {
  readonly share: number;
  readonly admitted: Deferred<void>;
}

/** The suspects of a node. */
export class Probation {
  /** In their order. */
  readonly #waiting = new Set<Seat>();
  /** From 0 to 1. The shares are powers of two, so the sum is exact. */
  #taken = 0;

  /** `beginsLine` hears when the seat is the only one that has to wait. */
  enter(seat: Seat, beginsLine: () => void): void {
    if (seat.share === 0) return seat.admitted.resolve();
    this.#waiting.add(seat);
    this.#admit();
    if (this.#waiting.size === 1 && this.#waiting.has(seat)) beginsLine();
  }

  leave(seat: Seat): void {
    if (this.#waiting.delete(seat)) seat.admitted.resolve();
    else this.#taken -= seat.share;
    this.#admit();
  }

  #admit(): void {
    for (const seat of this.#waiting) {
      if (this.#taken + seat.share > 1) return;
      this.#taken += seat.share;
      this.#waiting.delete(seat);
      seat.admitted.resolve();
    }
  }
}

/** What an entity is doing, as far as its count depends on it. See `Execution`. */
interface Doing {
  readonly hasInheritedWork: boolean;
  readonly postponedCode: readonly string[];
  readonly isFinished: boolean;
}

/** Stands for code whose name was lost in a sleep. */
const ANY_CODE = '';

/**
 * One entity, while it runs work that another process has left undone. A time limit or a line of
 * steps may keep that work from running. The count then waits, as a negative number, until it
 * starts.
 */
export class Suspect {
  /** The entity does not know yet whether it has inherited work. */
  isUntried = true;
  /** With the present one; 0 while no attempt runs. */
  attempts = 0;
  /** The attempts that have ended in a death; 0 for an entity that is no suspect. */
  deaths = 0;
  readonly #probation: Probation;
  readonly #clock: Clock;
  readonly #passed: () => void;
  /** The names of the code for which the count waits. */
  #awaited: readonly string[] = [];
  /** The present attempt has started such code. If that is stopped, the process has survived it. */
  #isRetry = false;
  #seat: Seat | null = null;
  #timer: Timer = null;

  /** `passed` hears when the process has lived long enough. */
  constructor(probation: Probation, clock: Clock, passed: () => void) {
    this.#probation = probation;
    this.#clock = clock;
    this.#passed = passed;
  }

  /**
   * No other suspect runs. Each event then gets its own write, which shows how far the work got.
   */
  get isAlone(): boolean {
    return this.#seat?.share === 1;
  }

  /** Takes the count of the first read. */
  found(count: number): void {
    this.deaths = Math.abs(count);
    this.#awaited = count < 0 ? [ANY_CODE] : [];
    this.#isRetry = false;
  }

  /**
   * Waits for the turn of the entity, and lets `count` store the attempt. `deaths` is below
   * `MAX_ATTEMPTS`. `beginsLine`: see `Probation.enter`.
   */
  async begin(count: (attempts: number) => Promise<void>, beginsLine: () => void): Promise<void> {
    const before = this.deaths;
    const seat = { share: 1 / (TOGETHER[before] ?? 1), admitted: new Deferred<void>() };
    this.clear();
    this.#seat = seat;
    this.#probation.enter(seat, beginsLine);
    try {
      await seat.admitted.promise;
      await count(before + 1);
    } catch (error) {
      this.clear();
      throw error;
    }
    this.isUntried = false;
    this.attempts = before + 1;
    // Inherited work shows a death that nobody has counted.
    this.deaths = Math.max(1, before);
    this.#timer = this.#clock.setTimeout(() => {
      this.clear();
      this.#passed();
    }, PROBATION_MS);
  }

  /** Whether the count has waited for some of the starting code, which then is a new attempt. */
  retries(doing: Doing, starting: readonly string[]): boolean {
    this.#await(doing);
    const isStarting = (name: string) =>
      name === ANY_CODE ? starting.length > 0 : starting.includes(name);
    if (!this.#awaited.some(isStarting)) return false;
    this.#awaited = this.#awaited.filter((name) => !isStarting(name));
    this.#isRetry = true;
    return true;
  }

  #await({ postponedCode }: Doing): void {
    if (this.attempts === 0 || this.#isRetry) return;
    this.#awaited = [...new Set([...this.#awaited, ...postponedCode])];
  }

  /**
   * Messages have run, so earlier deaths were not theirs. A solitary run goes on as such: it may be
   * close to the message that is to blame.
   */
  progressed(): void {
    if (this.attempts === 0 || this.#isRetry || this.#awaited.length > 0) return;
    this.attempts = this.isAlone ? MAX_ATTEMPTS - 1 : 1;
  }

  /** The count for the next write. `hasRows`: messages wait behind that write. */
  count(doing: Doing | null, hasRows: boolean): number {
    if (this.deaths === 0) return 0;
    if (doing) this.#await(doing);
    if (this.attempts > 0 && (hasRows || doing?.hasInheritedWork)) return this.attempts;
    return this.#awaited.length > 0 && doing?.isFinished === false ? -this.deaths : 0;
  }

  /** The store has this count now. */
  stored(count: number): void {
    if (count > 0) return;
    this.clear();
    if (count === 0) this.found(0);
  }

  /** Ends the present attempt, and makes room for the next suspects. */
  clear(): void {
    if (this.#seat === null) return;
    this.#probation.leave(this.#seat);
    this.#clock.clearTimeout(this.#timer);
    this.#seat = null;
    this.attempts = 0;
  }
}
