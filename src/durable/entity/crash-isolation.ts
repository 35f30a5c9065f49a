/**
 * Crash-loop isolation finds the entity whose work kills the process. A node cannot tell which
 * entity caused a crash, or whether the process was killed from outside. So every entity whose work
 * a dead process left unfinished is a suspect. After each further crash, the suspects run in
 * smaller groups, until only one of them can be the cause.
 */
import type { Clock, Timer } from '../../ports.ts';
import { Deferred } from '../support/deferred.ts';

/**
 * How many suspects may run together. The index is the number of attempts (runs of its unfinished
 * work) that a suspect has already had. After two attempts it runs in a group of up to 1,024, after
 * three in a group of up to 32, and from then on alone.
 */
const GROUP_SIZES = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY, 1_024, 32, 1, 1] as const;

/**
 * An entity is halted after this many attempts at its unfinished work. The last two attempts run
 * alone (see `GROUP_SIZES`), so by then a process has died twice while no other suspect was
 * running.
 */
export const MAX_ATTEMPTS = GROUP_SIZES.length;

/**
 * An entity stops being a suspect if the process survives this long after the entity's unfinished
 * work has started again. Its slot then goes to the suspects that wait to run.
 */
const SURVIVAL_MS = 3_000;

interface Slot {
  readonly share: number;
  readonly admitted: Deferred<void>;
}

/**
 * A weighted semaphore that limits how many suspects (entities whose work may have crashed a
 * process) run at once on a node.
 */
export class CrashIsolation {
  /** The suspects that wait to run, in arrival order. */
  readonly #waiting = new Set<Slot>();
  /**
   * The share of the semaphore's capacity that is in use, from 0 to 1. A suspect that may run in a
   * group of 32, for example, takes 1/32. The `GROUP_SIZES` are powers of two, so the sum has no
   * rounding errors.
   */
  #taken = 0;

  /**
   * Requests a slot for a suspect. `onFirstWaiter` is called if that suspect has to wait and the
   * queue was empty, so that a backlog causes one warning, and not one for each entity.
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

/** The facts about an entity's running machine (`Execution`) that `CrashCounter` needs. */
interface Activity {
  /** True while work that a dead process left unfinished is still in progress. */
  readonly hasRecoveredWork: boolean;
  /**
   * The names of those unfinished invocations that a timeout has stopped, or that wait for a
   * permit.
   */
  readonly postponedCode: readonly string[];
  readonly isFinished: boolean;
}

/**
 * A wildcard in `CrashCounter.#awaited` that matches the name of any invocation. A reloaded entity
 * uses it, because the store says only that some invocation was postponed, and not which.
 */
const ANY_CODE = '';

/**
 * The state of crash-loop isolation for one entity. An attempt is one run of the work that a dead
 * process left unfinished. The number of attempts is stored before each attempt begins, so that a
 * crash cannot lose it.
 *
 * The unfinished work is called postponed if a timeout has stopped it, or if it waits for a permit.
 * No attempt is under way then, and the number is stored negated: -2 means that there were two
 * crashes, and that the next attempt begins when the work starts again.
 */
export class CrashCounter {
  /** True until the entity has checked whether an earlier process left work unfinished. */
  isUntried = true;
  /** The number of the current attempt, counting from 1. It is 0 while no attempt is under way. */
  attempts = 0;
  /** The number of attempts during which the process died; 0 if the entity is not a suspect. */
  deaths = 0;
  readonly #isolation: CrashIsolation;
  readonly #clock: Clock;
  readonly #passed: () => void;
  /**
   * The names of the unfinished invocations that are postponed: a timeout has stopped them, or they
   * wait for a permit. Any of them may still crash the process, so starting one counts as a new
   * attempt.
   */
  #awaited: readonly string[] = [];
  /**
   * True if the current attempt began because a postponed invocation started again. If that
   * invocation is postponed once more, it has run without killing the process, so it is not added
   * to `#awaited` again.
   */
  #isRetry = false;
  #slot: Slot | null = null;
  #timer: Timer = null;

  /** `passed` is called when the process is still alive `SURVIVAL_MS` after an attempt began. */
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
   * Initialises the state from the number of attempts that was read from the store. A negative
   * number means that the unfinished work was postponed, so the next attempt begins when any
   * invocation starts.
   */
  found(count: number): void {
    this.deaths = Math.abs(count);
    this.#awaited = count < 0 ? [ANY_CODE] : [];
    this.#isRetry = false;
  }

  /**
   * Begins an attempt at the unfinished work. It waits for a slot in `CrashIsolation`, and then
   * calls `count`, which must store the new number of attempts. `onFirstWaiter` is called if this
   * entity has to wait and no other does. Call this method only while `deaths` is below
   * `MAX_ATTEMPTS`.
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
    // `deaths` must be above 0 to mark the entity as a suspect. Before the first attempt it is
    // still 0, so count the crash that left the work unfinished.
    this.deaths = Math.max(1, before);
    this.#timer = this.#clock.setTimeout(() => {
      this.clear();
      this.#passed();
    }, SURVIVAL_MS);
  }

  /**
   * Whether one of the invocations named in `starting` is unfinished work that had been postponed
   * (see `#awaited`). If so, the entity must begin a new attempt before that invocation starts.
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
   * Called when inbox messages have run without a crash. They cannot have caused the earlier
   * crashes, so the number of attempts goes back to 1. But if the entity already runs alone, a
   * later message may be the one that kills the process. Such an entity gets `MAX_ATTEMPTS - 1`,
   * with which it runs alone after the next crash, too.
   */
  progressed(): void {
    if (this.attempts === 0 || this.#isRetry || this.#awaited.length > 0) return;
    this.attempts = this.isAlone ? MAX_ATTEMPTS - 1 : 1;
  }

  /**
   * The number of attempts to store in the next write. It is positive while the current attempt
   * goes on, negative while the work is postponed, and 0 once the entity is no longer a suspect.
   * `hasRows` is true if more inbox rows are queued. The attempt goes on then, because one of those
   * rows may still crash the process.
   */
  count(activity: Activity | null, hasRows: boolean): number {
    if (this.deaths === 0) return 0;
    if (activity) this.#await(activity);
    if (this.attempts > 0 && (hasRows || activity?.hasRecoveredWork)) return this.attempts;
    return this.#awaited.length > 0 && activity?.isFinished === false ? -this.deaths : 0;
  }

  /**
   * Called after a write has stored the number that `count()` returned. Zero means that the entity
   * is no longer a suspect, and a negative number that its work is postponed. Both end the current
   * attempt.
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
