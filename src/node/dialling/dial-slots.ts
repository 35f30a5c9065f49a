/** One of this many turns goes to yielding dials, which might otherwise wait for ever. */
const TURNS_PER_YIELDING = 8;

/** Limits the number of unanswered dials. Further dials wait for their turn. */
export class DialSlots {
  /**
   * How long a dial keeps its slot without a TCP answer. Undefined: until the dial ends. Hundreds
   * of absent nodes are dialled again and again, and must not delay living nodes.
   */
  readonly connectTurnMs: number | undefined;
  readonly #max: () => number;
  readonly #waiting = new Set<() => void>();
  /** Dials that let the others go first. */
  readonly #yielding = new Set<() => void>();
  #turns = 0;
  #taken = 0;
  #isHandingOn = false;

  /** `max` may return a different number each time, but at least 1. */
  constructor(max: () => number, connectTurnMs?: number) {
    this.#max = max;
    this.connectTurnMs = connectTurnMs;
  }

  /**
   * Calls `go` now or later. Both the argument of `go` and the returned function give up the slot
   * or the wait. They may be called more than once.
   */
  take(go: (giveBack: () => void) => void, yields = false): () => void {
    const queue = yields ? this.#yielding : this.#waiting;
    let isOver = false;
    let hasSlot = false;
    const turn = () => {
      hasSlot = true;
      this.#taken += 1;
      try {
        go(giveBack);
      } catch (error) {
        giveBack();
        throw error;
      }
    };
    const giveBack = () => {
      if (isOver) return;
      isOver = true;
      queue.delete(turn);
      if (!hasSlot) return;
      this.#taken -= 1;
      this.#handOn();
    };
    queue.add(turn);
    this.#handOn();
    return giveBack;
  }

  #handOn(): void {
    // A loop, since recursion would fail when thousands of waiting dials end in their turn.
    if (this.#isHandingOn) return;
    this.#isHandingOn = true;
    try {
      while (this.#taken < this.#max()) {
        const next = this.#next();
        if (!next) break;
        next();
      }
    } finally {
      this.#isHandingOn = false;
    }
  }

  #next(): (() => void) | undefined {
    this.#turns += 1;
    const isTheirs = this.#waiting.size === 0 || this.#turns % TURNS_PER_YIELDING === 0;
    const queue = isTheirs && this.#yielding.size > 0 ? this.#yielding : this.#waiting;
    const [next] = queue;
    if (next) queue.delete(next);
    return next;
  }
}
