/** The items of a stream that have arrived, and the reads that wait for the next one. */
import { Fifo } from '../support/fifo.ts';

type Result = IteratorResult<unknown, undefined>;

export const DONE = Object.freeze({ done: true, value: undefined } as const);

interface Read {
  /** The iterator that has made the read. */
  readonly by: object;
  readonly resolve: (result: Result | Promise<Result>) => void;
}

export class StreamItems {
  /** The number of items that have been read. */
  readCount = 0;
  readonly #items = new Fifo<Result>();
  readonly #reads = new Fifo<Read>();
  /**
   * Set when no item follows. A failure is repeated for each read, so it never looks like an end.
   */
  #end: { readonly error?: unknown } | undefined;

  get unreadCount(): number {
    return this.#items.length;
  }

  get isAwaited(): boolean {
    return this.#reads.length > 0;
  }

  get hasEnded(): boolean {
    return this.#end !== undefined;
  }

  add(value: unknown): void {
    const item = { done: false, value } as const;
    const read = this.#reads.shift();
    if (!read) return this.#items.push(item);
    this.readCount += 1;
    read.resolve(item);
  }

  read(by: object): Promise<Result> {
    const item = this.#items.shift();
    if (item) this.readCount += 1;
    if (item) return Promise.resolve(item);
    return this.#end ? this.#last() : new Promise((resolve) => this.#reads.push({ by, resolve }));
  }

  end(end: { readonly error?: unknown }): void {
    this.#end = end;
    for (const { resolve } of this.#reads.take()) resolve(this.#last());
  }

  /** Ends the pending reads of an iterator whose `return` was called. */
  release(iterator: object): void {
    for (const read of this.#reads.take()) {
      if (read.by === iterator) read.resolve(DONE);
      else this.#reads.push(read);
    }
  }

  dropUnread(): void {
    this.#items.take();
  }

  #last(): Promise<Result> {
    const end = this.#end ?? {};
    return 'error' in end ? Promise.reject(end.error) : Promise.resolve(DONE);
  }
}
