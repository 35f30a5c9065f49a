/**
 * Limits how many count requests for one store are in flight. A node runs them one at a time, so if
 * all were sent together, the timeout of the last would have to cover the counts of all kinds.
 */

/** Enough to keep the store's connection busy while replies travel. */
const AT_ONCE = 4;

export class CountQueue {
  /** Callers have at most one open count for each kind, which bounds this list. */
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  /**
   * Runs `count` when a slot is free. After a failure, all waiting counts start together, so that
   * an unresponsive store costs only two timeouts in total.
   */
  async run<T>(count: () => Promise<T>): Promise<T> {
    await new Promise<void>((start) => {
      this.#waiting.push(start);
      this.#startUpTo(AT_ONCE);
    });
    try {
      return await count();
    } catch (error) {
      this.#startUpTo(Number.POSITIVE_INFINITY);
      throw error;
    } finally {
      this.#running -= 1;
      this.#startUpTo(AT_ONCE);
    }
  }

  #startUpTo(most: number): void {
    for (const start of this.#waiting.splice(0, most - this.#running)) {
      this.#running += 1;
      start();
    }
  }
}
