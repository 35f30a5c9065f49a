/** Provides the semaphore (`Permits`) from which a step in an entity gets its permit to run. */

import type { AnyActorLogic } from 'xstate';
import type { AttemptRules } from './attempts.ts';
import { LocalPermits, type PermitClock } from './local-permits.ts';
import type { Permits } from './permits.ts';

export interface PermitSource {
  /**
   * Returns the semaphore of a step. `name` is the step's name, which labels the metric for the
   * length of its queue. If the step's option `limit` is a function, the limit that it has returned
   * is recorded as used by `kind`.
   */
  of(step: AttemptRules, name: string, clock: PermitClock, kind?: string): Permits;
  /** Announces a machine that this node serves, before any of its steps asks for a permit. */
  declare?(machine: AnyActorLogic): void;
}

/**
 * Keeps one semaphore for each step on this node. The step's option `concurrency` sets its number
 * of permits.
 */
export class NodePermits implements PermitSource {
  readonly #permits = new WeakMap<object, Permits>();
  /**
   * Maps the semaphore of each step with a finite `concurrency` to the step's name. The references
   * are weak, so that the semaphore of an unused step can be garbage-collected.
   */
  readonly #limited = new Map<WeakRef<Permits>, string>();

  of(step: AttemptRules, name: string, clock: PermitClock): Permits {
    const known = this.#permits.get(step);
    if (known) return known;
    const permits = new LocalPermits(step, clock, true);
    this.#permits.set(step, permits);
    if (Number.isFinite(step.concurrency)) {
      for (const ref of this.#limited.keys()) if (!ref.deref()) this.#limited.delete(ref);
      this.#limited.set(new WeakRef(permits), name);
    }
    return permits;
  }

  /** The length of each queue, with the name of its step. */
  get queues(): readonly (readonly [name: string, length: number])[] {
    return [...this.#limited].map(([ref, name]) => [name, ref.deref()?.queued ?? 0]);
  }
}
