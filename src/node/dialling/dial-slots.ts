/** One slot in this many goes to a low-priority dial, which could otherwise starve. */
const TURNS_PER_YIELDING = 8;

/** Limits the number of concurrent dials. Further dials queue for a slot. */
export class DialSlots {
  /**
   * How long a dial keeps its slot without a TCP answer; if undefined, until the dial ends.
   * Hundreds of dead nodes may be redialled again and again, and must not delay dials to live ones.
   */
  readonly connectTurnMs: number | undefined;
  readonly #max: () => number;
  readonly #waiting = new Set<() => void>();
  /** The queue of low-priority dials. */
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
   * Calls `go` once a slot is free, possibly at once. Both the argument of `go` and the returned
   * function release the slot, or leave the queue. They may be called more than once.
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
    // Loop instead of recursing: thousands of queued dials may each release their slot at once.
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
