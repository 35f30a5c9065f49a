/** A queue whose `push` and `shift` take amortised constant time. */
export class Fifo<T> {
  #items: (T | undefined)[] = [];
  #head = 0;

  get length(): number {
    return this.#items.length - this.#head;
  }

  get first(): T | undefined {
    return this.#items[this.#head];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  shift(): T | undefined {
    const item = this.#items[this.#head];
    if (item === undefined) return undefined;
    // Clear the slot, or an idle queue would keep a large item alive.
    this.#items[this.#head] = undefined;
    this.#head += 1;
    if (this.#head >= 64 && 2 * this.#head >= this.#items.length) {
      this.#items = this.#items.slice(this.#head);
      this.#head = 0;
    }
    return item;
  }

  /** Returns all items, and empties the queue. */
  take(): readonly T[] {
    const taken = this.#items.filter((item) => item !== undefined);
    this.#items = [];
    this.#head = 0;
    return taken;
  }
}
