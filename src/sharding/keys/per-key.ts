/// <reference lib="esnext.disposable" preserve="true" />
import { HandlerClosedError } from '../../errors/handlers.ts';
import { onAbort } from '../../support/on-abort.ts';
import { type InContext, keepContext } from '../../system/no-context.ts';

export interface PerKeyOptions {
  /** Maximum number of queued tasks per key. Default: no limit. */
  readonly maxWaiting?: number | undefined;
  /** Called when the last task of a key has ended. */
  readonly emptied?: ((key: string) => void) | undefined;
}

export interface TaskOptions {
  /** Aborting it before the task starts cancels the task and rejects its promise. */
  readonly signal?: AbortSignal | undefined;
}

interface Job {
  run(): Promise<void>;
  /** Cancels a waiting job. */
  refuse(error: unknown): void;
}

/** Runs the tasks of each key one at a time, in order. Different keys run at the same time. */
export class PerKey {
  readonly #maxWaiting: number;
  readonly #emptied: (key: string) => void;
  /** The first job of each queue is running. A key without tasks has no queue. */
  readonly #queues = new Map<string, Set<Job>>();
  #closed: Promise<void> | null = null;
  #onEmpty: () => void = () => {};

  constructor({ maxWaiting = Number.POSITIVE_INFINITY, emptied = () => {} }: PerKeyOptions = {}) {
    this.#maxWaiting = maxWaiting;
    this.#emptied = emptied;
  }

  /** Number of keys with a waiting or running task. */
  get size(): number {
    return this.#queues.size;
  }

  /** Whether the key has a queued or running task. */
  has(key: string): boolean {
    return this.#queues.has(key);
  }

  /** Whether the key's queue has room for another task. */
  hasRoom(key: string): boolean {
    return (this.#queues.get(key)?.size ?? 0) <= this.#maxWaiting;
  }

  /**
   * Runs a task after all earlier tasks of the key, and resolves or rejects with the task's result.
   * Rejects with the reason of the signal, or with `HandlerClosedError`.
   */
  run<T>(key: string, task: () => T | PromiseLike<T>, { signal }: TaskOptions = {}): Promise<T> {
    return new Promise((resolve, reject: (error: unknown) => void) => {
      if (this.#closed) throw new HandlerClosedError();
      if (signal?.aborted) throw signal.reason;
      const jobs = this.#queues.get(key);
      let inContext: InContext | null = null;
      let removeAbortListener = () => {};
      const job: Job = {
        run: async () => {
          removeAbortListener();
          try {
            resolve(await (inContext ? inContext(task) : task()));
          } catch (error) {
            reject(error);
          }
        },
        refuse: (error) => {
          removeAbortListener();
          this.#queues.get(key)?.delete(job);
          reject(error);
        },
      };
      if (jobs === undefined) return void this.#runQueue(key, job);
      // Keep the caller's async context: the queue itself runs in that of its first task.
      inContext = keepContext();
      jobs.add(job);
      if (signal) removeAbortListener = onAbort(signal, () => job.refuse(signal.reason));
    });
  }

  /** Cancels all waiting tasks of the key with this error. */
  refuseWaiting(key: string, error: unknown): void {
    const [, ...waiting] = this.#queues.get(key) ?? [];
    for (const job of waiting) job.refuse(error);
  }

  /**
   * Refuses new tasks. Every call returns the same promise, which resolves once the accepted tasks
   * have ended.
   */
  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => {
      this.#onEmpty = resolve;
      if (this.#queues.size === 0) resolve();
    });
    return this.#closed;
  }

  /** Calls `close` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #runQueue(key: string, first: Job): Promise<void> {
    const jobs = new Set([first]);
    this.#queues.set(key, jobs);
    for (const job of jobs) {
      await job.run();
      jobs.delete(job);
    }
    this.#queues.delete(key);
    this.#emptied(key);
    if (this.#queues.size === 0) this.#onEmpty();
  }
}
