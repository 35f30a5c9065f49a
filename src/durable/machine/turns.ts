/** The attempts of one step that run at once, and the line of those that wait. */

export interface Turn {
  /** Hears that the turn has come, unless it had come at once. */
  begin(): void;
}

export class Turns {
  readonly #most: number;
  readonly #running = new Set<Turn>();
  /** In their order. Each belongs to a running actor, so the actors bound the line. */
  readonly #waiting = new Set<Turn>();
  #isAdmitting = false;

  constructor(most: number) {
    this.#most = most;
  }

  get running(): Iterable<Turn> {
    return this.#running;
  }

  /** True when the turn has come at once. */
  enter(turn: Turn): boolean {
    const isFree = this.#running.size < this.#most && this.#waiting.size === 0;
    (isFree ? this.#running : this.#waiting).add(turn);
    return isFree;
  }

  /** Ends a turn, or the wait for it. A repeated call frees nothing more. */
  leave(turn: Turn): void {
    this.#waiting.delete(turn);
    // `begin` may leave again, and a long line of those must not fill the stack.
    if (!this.#running.delete(turn) || this.#isAdmitting) return;
    this.#isAdmitting = true;
    try {
      for (const next of this.#waiting) {
        if (this.#running.size >= this.#most) break;
        this.#waiting.delete(next);
        this.#running.add(next);
        next.begin();
      }
    } finally {
      this.#isAdmitting = false;
    }
  }
}

/** The turns of all steps of one node. */
export class NodeTurns {
  readonly #turns = new WeakMap<object, Turns>();

  of(step: { readonly concurrency: number }): Turns {
    const turns = this.#turns.get(step) ?? new Turns(step.concurrency);
    this.#turns.set(step, turns);
    return turns;
  }
}
