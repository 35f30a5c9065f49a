/**
 * Crash-loop isolation finds the entity whose work kills the process. A node cannot tell which
 * entity caused a crash, or whether the process was killed from outside. So every entity whose work
 * a dead process left unfinished is a suspect. After each further crash, the suspects run in
 * smaller groups, until only one of them can be the cause.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Deferred } from '../support/deferred.ts';

/** How many suspects may run together, indexed by the number of attempts that each has had. */
const GROUP_SIZES = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 1_024, 32, 1, 1] as const;

/**
 * An entity is halted after this many attempts at its unfinished work. By then that work has killed
 * a process twice while no other suspect was running.
 */
export const MAX_ATTEMPTS = GROUP_SIZES.length;

/**
 * An entity stops being a suspect if the process survives this long after the entity's work has
 * started. Only then do the suspects that are queued behind it start.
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
   * The share of the semaphore's capacity that is in use, from 0 to 1. Each suspect takes 1 divided
   * by its entry in `GROUP_SIZES`. Those sizes are powers of two, so the sum has no rounding
   * errors.
   */
  #taken = 0;

  /**
   * Requests a slot for a suspect. `onFirstWaiter` is called if that suspect has to wait and is the
   * only one in the queue.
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
  readonly hasRecoveredWork: boolean;
  readonly postponedCode: readonly string[];
  readonly isFinished: boolean;
}

/**
 * A wildcard in `Suspect.#awaited` that matches the name of any invoked code. A reloaded entity
 * uses it, because the store says only that some code was postponed, and not which.
 */
const ANY_CODE = '';

/**
 * Counts one entity's attempts at work that another process left unfinished. Such work can be
 * postponed: a timeout may stop it, or a step's concurrency limit may keep it waiting. Counting
 * then pauses until the work starts again, and the count is stored as a negative number meanwhile.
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
   * The names of the invoked code that a timeout or a concurrency limit has postponed. When any of
   * that code starts, the counting of attempts resumes.
   */
  #awaited: readonly string[] = [];
  /**
   * True if the current attempt consists of starting code that had been postponed. Once that code
   * has ended, it is proven harmless, and is not added to `#awaited` again.
   */
  #isRetry = false;
  #slot: Slot | null = null;
  #timer: Timer = null;

  /** `passed` is called when the process has survived an attempt for `SURVIVAL_MS`. */
  constructor(isolation: CrashIsolation, clock: Clock, passed: () => void) {
    this.#isolation = isolation;
    this.#clock = clock;
    this.#passed = passed;
  }

  /**
   * True if no other suspect may run at the same time as this one. Each of its events then gets its
   * own write, so that the store shows which event was running when the process crashed.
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
   * Begins an attempt. It waits for a slot in `CrashIsolation`, and then calls `count` to store the
   * new number of attempts. The caller must check first that `deaths` is below `MAX_ATTEMPTS`.
   * `onFirstWaiter` is called if this entity is the first that has to wait.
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
    // Count at least one death. The work is unfinished because a process died, even though no
    // attempt was being counted at that time.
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
   * Lowers the count of attempts after inbox messages have run without a crash, since those
   * messages cannot have caused the earlier crashes. If the entity already runs alone, the count
   * stays high enough to keep it alone, because a later message may be the one that kills the
   * process.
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
    if (this.attempts > 0 && (hasRows || activity?.hasRecoveredWork)) return this.attempts;
    return this.#awaited.length > 0 && activity?.isFinished === false ? -this.deaths : 0;
  }

  /**
   * Called after a write has stored `count` as the number of attempts. A count of zero or less ends
   * the current attempt.
   */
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
