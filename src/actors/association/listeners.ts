import { runContained } from '../../system/no-context.ts';

/** Functions that are called with each new value. A listener must not throw. */
export class Listeners<T> {
  readonly #listeners = new Set<{ readonly call: (value: T) => void }>();

  get size(): number {
    return this.#listeners.size;
  }

  /** Returns a function to remove the listener. A function added twice is called twice. */
  add(listener: (value: T) => void): () => void {
    const entry = { call: listener };
    this.#listeners.add(entry);
    return () => void this.#listeners.delete(entry);
  }

  /**
   * A listener is not called any more once an earlier listener has removed it. The listeners of one
   * value share an async context, as those of an `EventEmitter` do.
   */
  notify(value: T): void {
    if (this.#listeners.size === 0) return;
    runContained(() => {
      for (const entry of [...this.#listeners]) if (this.#listeners.has(entry)) entry.call(value);
    });
  }
}
