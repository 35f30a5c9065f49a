/** A semaphore for a step's `concurrency`: an attempt needs a permit to run, or queues for one. */

export interface Permit {
  /** Called when a queued request gets its permit, and not if `enter` granted it at once. */
  begin(): void;
}

export class Permits {
  readonly #limit: number;
  readonly #running = new Set<Permit>();
  /**
   * The queued requests, in arrival order. The queue needs no limit of its own, because each
   * request belongs to a running actor.
   */
  readonly #waiting = new Set<Permit>();
  #isAdmitting = false;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get running(): Iterable<Permit> {
    return this.#running;
  }

  /** Returns true if the permit is granted at once. Otherwise the request is queued. */
  enter(request: Permit): boolean {
    const isFree = this.#running.size < this.#limit && this.#waiting.size === 0;
    (isFree ? this.#running : this.#waiting).add(request);
    return isFree;
  }

  /** Releases the permit, or cancels the wait for it. A second call has no effect. */
  leave(request: Permit): void {
    this.#waiting.delete(request);
    // `begin` may call `leave` again at once. `#isAdmitting` prevents that recursion, which would
    // overflow the stack on a long queue.
    if (!this.#running.delete(request) || this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (const next of this.#waiting) {
        if (this.#running.size >= this.#limit) break;
        this.#waiting.delete(next);
        this.#running.add(next);
        next.begin();
      }
    } finally {
      this.#isAdmitting = false;
    }
  }
}

/** The semaphores of all steps on one node. */
export class NodePermits {
  readonly #permits = new WeakMap<object, Permits>();

  of(step: { readonly concurrency: number }): Permits {
    const permits = this.#permits.get(step) ?? new Permits(step.concurrency);
    this.#permits.set(step, permits);
    return permits;
  }
}
