/** Finds the permits of a step that runs in an entity. */
import type { StepRules } from './attempts.ts';
import { LocalPermits, type PermitClock } from './local-permits.ts';
import type { Permits, Ticket } from './permits.ts';

export interface PermitSource {
  /** `name` is the name of the step, which labels the metrics of its `concurrency`. */
  of(step: StepRules, name: string, clock: PermitClock): Permits;
  /** Removes and returns the ticket that the step at this path kept while its entity slept. */
  claim?(path: string): Ticket | undefined;
  /** Called when an attempt of a step with a limit or `concurrency` starts. */
  waited?(step: string, waitedMs: number): void;
}

/** The permits of each step's `concurrency` on one node. */
export class NodePermits implements PermitSource {
  readonly #permits = new WeakMap<object, Permits>();
  /** The permits that can have a queue. A step that nothing refers to any more drops out. */
  readonly #limited = new Map<WeakRef<Permits>, string>();

  of(step: StepRules, name: string, clock: PermitClock): Permits {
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
