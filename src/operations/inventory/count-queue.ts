/**
 * Limits the open counts of one store. A node runs them one at a time, so the timeout of each count
 * would otherwise have to cover all kinds.
 */

/** Enough to keep the store's connection busy while replies travel. */
const AT_ONCE = 4;

export class CountQueue {
  /** Callers have at most one open count for each kind, which bounds this list. */
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  /** After a failure all waiting counts start, so that a silent store costs two timeouts. */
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
