/** One call of a feed's handler, with its timeout and a `tx` that is valid only during the call. */
import { FeedError, type FeedErrorReason } from '../../errors/feeds.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import type { Clock } from '../../ports.ts';
import { runContained } from '../../system/no-context.ts';
import type { FeedTransaction } from '../store/feed-session.ts';
import type { HandlerTransaction, Transaction } from '../store/transaction.ts';
import { watchCalls } from './open-calls.ts';

/** Whitespace, semicolons and comments, which may precede or separate a statement's keywords. */
const GAPS = /(?:[\s;]|--[^\n\r]*|\/\*[\s\S]*?\*\/)+/g;
const TO_SAVEPOINT = /^ ?rollback (?:(?:work|transaction) )?to\b/i;
const BEGINS_OR_ENDS = /^ ?(?:begin|start|commit|end|abort|rollback|prepare transaction)\b/i;

export interface Failure {
  readonly reason: FeedErrorReason;
  readonly cause?: unknown;
}

export interface CallHost {
  readonly queue: string;
  readonly clock: Clock;
  readonly limitMs: number;
  /**
   * Reports a SQL statement that the handler issued too late: after its call had ended, and its
   * transition had been counted as handled.
   */
  tooLate(error: FeedError): void;
}

export class HandlerCall {
  readonly #host: CallHost;
  readonly #transaction: FeedTransaction;
  /** Resolves when the latest statement has ended, and never rejects. Statements run in order. */
  #statements: Promise<unknown> = Promise.resolve();
  /**
   * The first statement that failed, or null. As in PostgreSQL, only a rollback to a savepoint
   * clears the failure.
   */
  #failed: Failure | null = null;
  #state: 'running' | 'done' | 'failed' = 'running';

  constructor(host: CallHost, transaction: FeedTransaction) {
    this.#host = host;
    this.#transaction = transaction;
  }

  /**
   * Calls the handler, and resolves to its failure, or to null on success. The returned promise
   * never rejects. Once it has resolved, any further SQL statement of the handler is refused.
   */
  async run(handle: (tx: HandlerTransaction) => unknown): Promise<Failure | null> {
    const { clock, limitMs } = this.#host;
    let timer: unknown;
    const late = new Promise<Failure>((resolve) => {
      // If this process was paused, the timer may fire although the reply that the handler awaits
      // has already arrived in a socket. So let the event loop handle I/O once before timing out.
      const giveUp = () => clock.afterPoll(() => resolve({ reason: 'timeout' }));
      timer = clock.setTimeout(giveUp, limitMs);
    });
    const failure = await Promise.race([this.#call(handle), late]);
    clock.clearTimeout(timer);
    if (failure !== null) this.#state = 'failed';
    await this.#statements;
    return failure;
  }

  async #call(handle: (tx: HandlerTransaction) => unknown): Promise<Failure | null> {
    const tx: HandlerTransaction = { query: (query, values) => this.#query(query, values) };
    const calls = watchCalls(tx);
    try {
      await runContained(() => handle(tx));
    } catch (cause) {
      return { reason: 'threw', cause };
    }
    // Wait for the SQL statements and `post()` calls that the handler started but did not await.
    for (let awaited: unknown; awaited !== this.#statements || calls.size > 0; await awaited) {
      if (calls.size > 0) await Promise.all(calls);
      awaited = this.#statements;
    }
    if (this.#state === 'running') this.#state = this.#failed === null ? 'done' : 'failed';
    return this.#failed;
  }

  #query(query: unknown, values?: unknown[]): ReturnType<Transaction['query']> {
    const result = this.#statements.then(() => this.#send(query, values));
    // The catch keeps the chain going, and prevents an unhandled rejection if the handler ignores
    // the result. The failure is not lost, because `run` returns it.
    this.#statements = result.catch(() => {});
    return result;
  }

  async #send(query: unknown, values?: unknown[]): ReturnType<Transaction['query']> {
    const { queue, tooLate } = this.#host;
    if (this.#state !== 'running') {
      const error = new FeedError(queue, 'late_query');
      if (this.#state === 'done') tooLate(error);
      throw error;
    }
    try {
      const { text, values: own, ...options } = plainQuery(query);
      const words = text.replace(GAPS, ' ');
      if (!TO_SAVEPOINT.test(words)) {
        if (BEGINS_OR_ENDS.test(words)) throw new FeedError(queue, 'own_transaction');
        // Refuse statements after a failed one. SQLite may have rolled back the transaction, and
        // would then commit this statement on its own.
        if (this.#failed !== null) throw this.#failed.cause;
      }
      const result = await this.#transaction.query(text, values ?? own, options);
      this.#failed = null;
      return result;
    } catch (cause) {
      this.#failed ??= { reason: 'swallowed', cause };
      throw cause;
    }
  }
}

/**
 * Copies the fields that `pg` reads from a query object. They are read by name, because query
 * builders define them as getters, which a spread would lose.
 *
 * @throws TypeError
 */
function plainQuery(given: unknown) {
  const query = typeof given === 'string' ? { text: given } : given;
  const { text, values, submit, name, rowMode, types, binary, rows, query_timeout } =
    fieldsOf(query);
  if (submit !== undefined) {
    throw new TypeError(
      'tx.query() does not accept a cursor or a stream: use `declare` and `fetch` in SQL',
    );
  }
  const list: unknown = values ?? undefined;
  if (typeof text !== 'string' || !(list === undefined || Array.isArray(list))) {
    throw new TypeError(`tx.query() takes SQL or { text, values }, got ${preview(given)}`);
  }
  return { text, values: list, name, rowMode, types, binary, rows, query_timeout };
}
