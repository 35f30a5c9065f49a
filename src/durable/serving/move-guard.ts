/**
 * Keeps a node from serving a kind that `chartmesh move` has marked as moving or moved in its
 * store. The store itself grants no shard of such a kind, so without this check the node would wait
 * without saying why.
 */
import { StoreError } from '../../errors/stores.ts';
import type { Clock } from '../../ports.ts';
import { pause } from '../../support/timers.ts';
import { type MoveMark, type MoveSession, movedError } from '../store/move-marks.ts';

/** Delay between attempts to read the marks from an unavailable store. */
const RETRY_MS = 500;

export class MoveGuard {
  readonly #store: string;
  readonly #session: MoveSession;
  readonly #clock: Clock;
  #marks: ReadonlyMap<string, MoveMark> = new Map();
  /** The kinds that start together share one read, so that one lease write lists them all. */
  #reading: Promise<void> | null = null;
  #isStopped = false;

  constructor(store: string, session: MoveSession, clock: Clock) {
    this.#store = store;
    this.#session = session;
    this.#clock = clock;
  }

  /** Call it before the node announces the kind. @throws StoreSetupError, StoreError */
  async admit(kind: string): Promise<void> {
    this.#reading ??= this.#read().finally(() => {
      this.#reading = null;
    });
    await this.#reading;
    this.check(kind);
  }

  /**
   * Throws if the kind is marked by a move, according to the marks that were read last.
   *
   * @throws StoreSetupError
   */
  check(kind: string): void {
    const mark = this.#marks.get(kind);
    if (mark) throw movedError(this.#store, kind, mark);
  }

  /**
   * Call it after each write of the lease. A move cannot begin while a lease lists the kind, but it
   * may have begun since `admit`, or while the node was without a lease.
   */
  async recheck(kinds: () => readonly string[], taken: (kind: string, error: unknown) => void) {
    // Ignore a failed read, since the renewal of the lease reports a failing store.
    await this.#read().catch(() => {});
    for (const kind of this.#isStopped ? [] : kinds()) {
      const mark = this.#marks.get(kind);
      if (mark) taken(kind, movedError(this.#store, kind, mark));
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #read(): Promise<void> {
    for (;;) {
      try {
        this.#marks = await this.#session.moveMarks();
        return;
      } catch (error) {
        if (this.#isStopped || !(error instanceof StoreError && error.retryable)) throw error;
      }
      await pause(this.#clock, RETRY_MS);
    }
  }
}
