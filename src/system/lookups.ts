/**
 * Looks up host names without starving the application's own lookups.
 *
 * A lookup blocks a thread until the name server answers or the system gives up, which takes 10 s
 * or more. Node.js uses at most two threads for all lookups of a process, so two unanswered lookups
 * block all others. `Lookups` therefore runs one lookup at a time. While one hangs, each further
 * name is first tried with a DNS query, which needs no thread. If that gets no answer, the name
 * fails. Otherwise it is looked up next to the hanging lookup, and resolves quickly.
 */
import type { Clock, Resolved, Resolver, Timer } from '../ports.ts';

export interface LookupParts {
  readonly clock: Pick<Clock, 'now' | 'setTimeout' | 'clearTimeout'>;
  /** Blocks a thread until `done` is called, and cannot be cancelled. */
  readonly lookUp: (host: string, done: (result: Resolved) => void) => void;
  /** Reports, without using a thread, whether a lookup of the name would be answered soon. */
  readonly isAnswered: (host: string, done: (isAnswered: boolean) => void) => void;
}

/** A lookup this slow counts as hanging. Even a distant name server answers sooner. */
const HANGS_AFTER_MS = 500;
/**
 * The most lookups that may hang at a time, which is the number of threads that Node.js has for
 * lookups.
 */
const MAX_HANGING = 2;
/**
 * After a lookup has hung and failed, its name must pass `isAnswered` first for this long. The
 * period is limited, since a name may also come from a hosts file or from multicast DNS.
 */
const DISTRUST_MS = 300_000;
const MAX_DISTRUSTED = 1_024;

export class Lookups implements Resolver {
  readonly #parts: LookupParts;
  readonly #waiters = new Map<string, Set<(result: Resolved) => void>>();
  /** Names that wait for the thread, and whether the name server answers for them. */
  readonly #queue = new Map<string, boolean>();
  /**
   * For each name whose lookup has hung and failed, the time until which it must pass `isAnswered`
   * before another lookup.
   */
  readonly #distrusted = new Map<string, number>();
  #current: string | null = null;
  #hanging = 0;

  constructor(parts: LookupParts) {
    this.#parts = parts;
  }

  /** Lookups of the same name at the same time share one answer. */
  resolve(host: string, done: (result: Resolved) => void): () => void {
    // Wrap `done`, since the same function may be waiting twice.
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
    // Iterate over the live set, since one callback may cancel another.
    for (const waiter of waiters) waiter(result);
  }
}

function silence(host: string): Resolved {
  const error = new Error(`the name server does not answer for ${host}`);
  return { ok: false, error: Object.assign(error, { code: 'ETIMEOUT' }) };
}
