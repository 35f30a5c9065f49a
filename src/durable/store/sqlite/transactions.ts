import type { Clock } from '../../../ports.ts';
import type { Connection } from './connection.ts';
import { failure, failureOf, isBadValue, isBusy } from './failure.ts';

/**
 * Other processes hold the lock for a few ms. If SQLite waited, the event loop of this process
 * would stop.
 */
const RETRY_MS = [1, 2, 4, 8];

type Begin = 'begin' | 'begin immediate';

/** @throws StoreError */
export async function repeatWhileBusy<Answer>(
  clock: Clock,
  work: () => Answer,
  limitMs: number,
): Promise<Answer> {
  const until = clock.now() + limitMs;
  for (let attempt = 0; ; attempt += 1) {
    try {
      return work();
    } catch (error) {
      if (!isBusy(error)) throw failureOf(error, 'undone');
      if (clock.now() >= until) throw failure('timeout', 'undone', error);
    }
    const delayMs = RETRY_MS[attempt % RETRY_MS.length] ?? 1;
    await new Promise<void>((resolve) => void clock.setTimeout(resolve, delayMs));
  }
}

/**
 * Transactions on one connection. Each transaction begins and ends within one turn of the event
 * loop.
 */
export class Transactions {
  readonly #connection: Connection;
  readonly #clock: Clock;

  constructor(connection: Connection, clock: Clock) {
    this.#connection = connection;
    this.#clock = clock;
  }

  /** Repeats the work while the file or the connection is in use. @throws StoreError */
  whenFree<Answer>(work: () => Answer, limitMs: number): Promise<Answer> {
    return repeatWhileBusy(this.#clock, () => this.#withoutWaiting(work), limitMs);
  }

  /** To be called within `whenFree`. */
  run<Answer>(begin: Begin, work: () => Answer): Answer {
    // Outside of `try`: a transaction of the application must not be rolled back.
    this.#connection.exec(begin);
    let isWritten = false;
    try {
      const answer = work();
      isWritten = true;
      this.#connection.exec('commit');
      return answer;
    } catch (error) {
      this.#rollBack();
      if (isBusy(error)) throw error;
      if (isBadValue(error)) throw failure('refused', 'undone', error);
      // When the disk fails during a commit, the next start may find the transaction whole.
      throw failureOf(error, isWritten ? 'unknown' : 'undone');
    }
  }

  /** The application keeps the time for which its own statements wait. */
  #withoutWaiting<Answer>(work: () => Answer): Answer {
    if (!this.#connection.isShared) return work();
    // On a closed database this call names the cause; a prepared statement does not.
    this.#connection.exec('');
    const waitMs = Number(this.#connection.pragma('busy_timeout'));
    if (waitMs === 0) return work();
    this.#connection.exec('pragma busy_timeout = 0');
    try {
      return work();
    } finally {
      this.#connection.exec(`pragma busy_timeout = ${waitMs}`);
    }
  }

  /** Some errors have rolled back by themselves. */
  #rollBack(): void {
    try {
      this.#connection.exec('rollback');
    } catch {
      // No transaction is open.
    }
  }
}
