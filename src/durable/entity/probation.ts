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

/** One entity, while it runs work that another process has left undone. */
export class Suspect {
  /** The entity does not know yet whether it has inherited work. */
  isUntried = true;
  /** With the present one; 0 for an entity that is no suspect. */
  attempts = 0;
  /** The count that waits for a retry, when a time limit has kept this attempt from running. */
  deaths = 0;
  readonly #probation: Probation;
  readonly #clock: Clock;
  readonly #passed: () => void;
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

  /**
   * Waits for the turn of the entity, and lets `count` store the attempt. `before`: the attempts so
   * far, fewer than `MAX_ATTEMPTS`. `beginsLine`: see `Probation.enter`.
   */
  async begin(
    before: number,
    count: (attempts: number) => Promise<void>,
    beginsLine: () => void,
  ): Promise<void> {
    const seat = { share: 1 / (TOGETHER[before] ?? 1), admitted: new Deferred<void>() };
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
    this.deaths = Math.max(1, before);
    this.#timer = this.#clock.setTimeout(() => {
      this.clear();
      this.#passed();
    }, PROBATION_MS);
  }

  /** The store has this count now. Any other than that of the present attempt ends the attempt. */
  stored(attempts: number): void {
    if (attempts === 0) this.deaths = 0;
    if (attempts !== this.attempts) this.clear();
  }

  /** Makes room for the next suspects. */
  clear(): void {
    if (this.#seat === null) return;
    this.#probation.leave(this.#seat);
    this.#clock.clearTimeout(this.#timer);
    this.#seat = null;
    this.attempts = 0;
  }
}
