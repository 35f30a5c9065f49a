/**
 * Looks up host names, and leaves a thread to the lookups of the user's program.
 *
 * A lookup holds a thread until the name server answers or the system gives up, after 10 s and
 * more. Node.js has two threads for all lookups of a process, so two unanswered lookups stop the
 * program. `Lookups` therefore begins one lookup at a time. While a lookup hangs, `Lookups` first
 * asks the name server for each further name, by a query without a thread. Without an answer the
 * name fails. After an answer the name is looked up beside the hanging lookup, and soon found.
 */
import type { Clock, Resolved, Resolver, Timer } from '../ports.ts';

export interface LookupParts {
  readonly clock: Pick<Clock, 'now' | 'setTimeout' | 'clearTimeout'>;
  /** Holds a thread until the call of `done`, and cannot be cancelled. */
  readonly lookUp: (host: string, done: (result: Resolved) => void) => void;
  /** Needs no thread. Reports whether a lookup of the name would get an answer soon. */
  readonly isAnswered: (host: string, done: (isAnswered: boolean) => void) => void;
}

/** A name server answers within some 100 ms, even from another continent. */
const HANGS_AFTER_MS = 500;
/** As many as Node.js has threads for lookups. */
const MAX_HANGING = 2;
/**
 * How long a name whose lookup hung and failed is looked up only after an answer of the name
 * server. The distrust ends, since a name may also come from a hosts file or from multicast DNS.
 */
const DISTRUST_MS = 300_000;
const MAX_DISTRUSTED = 1_024;

export class Lookups implements Resolver {
  readonly #parts: LookupParts;
  readonly #waiters = new Map<string, Set<(result: Resolved) => void>>();
  /** Names that wait for the thread, and whether the name server answers for them. */
  readonly #queue = new Map<string, boolean>();
  /** By name: the end of the distrust. */
  readonly #distrusted = new Map<string, number>();
  #current: string | null = null;
  #hanging = 0;

  constructor(parts: LookupParts) {
    this.#parts = parts;
  }

  /** Lookups of the same name at the same time share one answer. */
  resolve(host: string, done: (result: Resolved) => void): () => void {
    // A function of its own for each call: the same `done` may wait twice.
    const waiter = (result: Resolved) => done(result);
    const waiters = this.#waiters.get(host) ?? new Set();
    waiters.add(waiter);
    if (!this.#waiters.has(host)) {
      this.#waiters.set(host, waiters);
      this.#begin(host);
    }
    return () => {
      waiters.delete(waiter);
    };
  }

  #begin(host: string): void {
    const isDistrusted = this.#parts.clock.now() < (this.#distrusted.get(host) ?? 0);
    if (this.#hanging > 0 || isDistrusted) return this.#ask(host);
    this.#queue.set(host, false);
    this.#next();
  }

  #ask(host: string): void {
    this.#parts.isAnswered(host, (isAnswered) => {
      if (!isAnswered) return this.#answer(host, silence(host));
      this.#queue.set(host, true);
      this.#next();
    });
  }

  #next(): void {
    if (this.#current !== null || this.#hanging >= MAX_HANGING) return;
    const [host] = this.#queue.keys();
    if (host === undefined) return;
    this.#queue.delete(host);
    // All callers have cancelled.
    if (this.#waiters.get(host)?.size === 0) {
      this.#waiters.delete(host);
      return this.#next();
    }
    this.#lookUp(host);
  }

  #lookUp(host: string): void {
    const { clock, lookUp } = this.#parts;
    let isHanging = false;
    this.#current = host;
    const timer: Timer = clock.setTimeout(() => {
      isHanging = true;
      this.#hanging += 1;
      this.#current = null;
      this.#askForWaiting();
    }, HANGS_AFTER_MS);
    lookUp(host, (result) => {
      clock.clearTimeout(timer);
      if (isHanging) this.#hanging -= 1;
      else this.#current = null;
      this.#distrusted.delete(host);
      if (isHanging && !result.ok) this.#distrust(host);
      this.#answer(host, result);
      this.#next();
    });
  }

  #askForWaiting(): void {
    for (const [host, isAnswered] of this.#queue) {
      if (isAnswered) continue;
      this.#queue.delete(host);
      this.#ask(host);
    }
    this.#next();
  }

  #distrust(host: string): void {
    this.#distrusted.set(host, this.#parts.clock.now() + DISTRUST_MS);
    const [oldest] = this.#distrusted.keys();
    if (this.#distrusted.size > MAX_DISTRUSTED && oldest) this.#distrusted.delete(oldest);
  }

  #answer(host: string, result: Resolved): void {
    const waiters = this.#waiters.get(host) ?? [];
    this.#waiters.delete(host);
    // An answered caller may cancel the call of another one.
    for (const waiter of waiters) waiter(result);
  }
}

function silence(host: string): Resolved {
  const error = new Error(`the name server does not answer for ${host}`);
  return { ok: false, error: Object.assign(error, { code: 'ETIMEOUT' }) };
}
