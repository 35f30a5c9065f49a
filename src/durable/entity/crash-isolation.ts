/**
 * Crash-loop isolation: finds the entity whose work kills its process. A crash looks the same as a
 * kill from outside, and some invocations are always running. So every entity whose work a dead
 * process left unfinished is a suspect. After each further crash, a node runs its suspects in
 * smaller groups, until only one suspect can be the cause.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Deferred } from '../support/deferred.ts';

/** How many suspects may run together, indexed by the number of attempts that each has had. */
const GROUP_SIZES = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 1_024, 32, 1, 1] as const;

/**
 * An entity is quarantined after this many attempts. By then its work has killed a process twice
 * while no other suspect was running.
 */
export const MAX_ATTEMPTS = GROUP_SIZES.length;

/**
 * A suspect is cleared if the process survives this long after starting its work. Queued suspects
 * wait until then.
 */
const SURVIVAL_MS = 3_000;

interface Slot {
  readonly share: number;
  readonly admitted: Deferred<void>;
}

/** A weighted semaphore that limits how many suspects of a node run at once. */
export class CrashIsolation {
  /** The suspects that wait to run, in arrival order. */
  readonly #waiting = new Set<Slot>();
  /**
   * The capacity in use, from 0 to 1. Each suspect takes 1 divided by its group size. These shares
   * are powers of two, so the sum is exact.
   */
  #taken = 0;

  /**
   * Requests a slot. `onFirstWaiter` is called if it has to wait and no other suspect is waiting.
   */
  enter(slot: Slot, onFirstWaiter: () => void): void {
    if (slot.share === 0) return slot.admitted.resolve();
    this.#waiting.add(slot);
    this.#admit();
    if (this.#waiting.size === 1 && this.#waiting.has(slot)) onFirstWaiter();
  }

  leave(slot: Slot): void {
    if (this.#waiting.delete(slot)) slot.admitted.resolve();
    else this.#taken -= slot.share;
    this.#admit();
  }

  #admit(): void {
    for (const slot of this.#waiting) {
      if (this.#taken + slot.share > 1) return;
      this.#taken += slot.share;
      this.#waiting.delete(slot);
      slot.admitted.resolve();
    }
  }
}

/** The part of an `Execution` on which an entity's attempt count depends. */
interface Activity {
  readonly hasInheritedWork: boolean;
  readonly postponedCode: readonly string[];
  readonly isFinished: boolean;
}

/**
 * A wildcard in `#awaited`, which matches the name of any invoked code. It is used after the entity
 * was unloaded, because the real names are not stored.
 */
const ANY_CODE = '';

/**
 * Counts one entity's attempts at work that another process left unfinished. That work is postponed
 * if a timeout stops it or a step's concurrency limit keeps it waiting. Until the work starts
 * again, the count is suspended, which is stored as a negative number.
 */
export class Suspect {
  /** True until the entity has checked whether an earlier process left work unfinished. */
  isUntried = true;
  /** The number of attempts, including the current one; 0 while no attempt is running. */
  attempts = 0;
  /** The number of attempts during which the process died; 0 if the entity is not a suspect. */
  deaths = 0;
  readonly #isolation: CrashIsolation;
  readonly #clock: Clock;
  readonly #passed: () => void;
  /**
   * The names of the invoked code that has been postponed. When any of that code starts, attempts
   * are counted again.
   */
  #awaited: readonly string[] = [];
  /**
   * True if the current attempt has started postponed code. If that code ends, the process has
   * survived it.
   */
  #isRetry = false;
  #slot: Slot | null = null;
  #timer: Timer = null;

  /** `passed` is called when the process has survived an attempt long enough. */
  constructor(isolation: CrashIsolation, clock: Clock, passed: () => void) {
    this.#isolation = isolation;
    this.#clock = clock;
    this.#passed = passed;
  }

  /**
   * True if no other suspect may run beside this one. Each event then gets its own write, so that
   * the store shows which one was running in a crash.
   */
  get isAlone(): boolean {
    return this.#slot?.share === 1;
  }

  /**
   * Sets the count of attempts to the one that was read from the store. A negative count means that
   * the work was postponed, and that counting resumes when it starts.
   */
  found(count: number): void {
    this.deaths = Math.abs(count);
    this.#awaited = count < 0 ? [ANY_CODE] : [];
    this.#isRetry = false;
  }

  /**
   * Begins an attempt: waits for a slot, then calls `count` to store the new number of attempts.
   * `deaths` must be below `MAX_ATTEMPTS`. `onFirstWaiter` is passed to `CrashIsolation.enter`.
   */
  async begin(
    count: (attempts: number) => Promise<void>,
    onFirstWaiter: () => void,
  ): Promise<void> {
    const before = this.deaths;
    const slot = { share: 1 / (GROUP_SIZES[before] ?? 1), admitted: new Deferred<void>() };
    this.clear();
    this.#slot = slot;
    this.#isolation.enter(slot, onFirstWaiter);
    try {
      await slot.admitted.promise;
      await count(before + 1);
    } catch (error) {
      this.clear();
      throw error;
    }
    this.isUntried = false;
    this.attempts = before + 1;
    // Unfinished work proves that at least one process died, even if no attempt was counted for it.
    this.deaths = Math.max(1, before);
    this.#timer = this.#clock.setTimeout(() => {
      this.clear();
      this.#passed();
    }, SURVIVAL_MS);
  }

  /**
   * Whether any of the code that is `starting` had been postponed, by a timeout or a concurrency
   * limit. Starting such code counts as a new attempt.
   */
  retries(activity: Activity, starting: readonly string[]): boolean {
    this.#await(activity);
    const isStarting = (name: string) =>
      name === ANY_CODE ? starting.length > 0 : starting.includes(name);
    if (!this.#awaited.some(isStarting)) return false;
    this.#awaited = this.#awaited.filter((name) => !isStarting(name));
    this.#isRetry = true;
    return true;
  }

  #await({ postponedCode }: Activity): void {
    if (this.attempts === 0 || this.#isRetry) return;
    this.#awaited = [...new Set([...this.#awaited, ...postponedCode])];
  }

  /**
   * Lowers the count of attempts after inbox messages have run, since those messages cannot have
   * caused the earlier crashes. An entity that runs without other suspects keeps doing so, because
   * a later message may be the fatal one.
   */
  progressed(): void {
    if (this.attempts === 0 || this.#isRetry || this.#awaited.length > 0) return;
    this.attempts = this.isAlone ? MAX_ATTEMPTS - 1 : 1;
  }

  /**
   * The count of attempts to store in the next write. `hasRows` is true if more inbox rows are
   * queued for later writes.
   */
  count(activity: Activity | null, hasRows: boolean): number {
    if (this.deaths === 0) return 0;
    if (activity) this.#await(activity);
    if (this.attempts > 0 && (hasRows || activity?.hasInheritedWork)) return this.attempts;
    return this.#awaited.length > 0 && activity?.isFinished === false ? -this.deaths : 0;
  }

  /** Called after a write has stored `count`. Unless the count is positive, the attempt is over. */
  stored(count: number): void {
    if (count > 0) return;
    this.clear();
    if (count === 0) this.found(0);
  }

  /** Ends the current attempt, and frees its slot for the next suspects. */
  clear(): void {
    if (this.#slot === null) return;
    this.#isolation.leave(this.#slot);
    this.#clock.clearTimeout(this.#timer);
    this.#slot = null;
    this.attempts = 0;
  }
}
