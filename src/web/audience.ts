/** Watches and polls the keys of a kind for pages, and notes which callers are present. */
import type { Seen } from '../durable/live.ts';
import { PRESENCE } from '../limits/presence.ts';
import { keepContext } from '../system/no-context.ts';
import type { Caller } from './caller.ts';
import type { Exposure } from './expose.ts';
import { quickContext } from './own-context.ts';
import { PresenceReports } from './presence-reports.ts';

type Sink = Parameters<Exposure['live']['watch']>[1];

interface Visit {
  readonly caller: Caller;
  readonly key: string;
}

export class Audience {
  readonly #exposure: Exposure;
  /** Null without the rule `present`. */
  readonly #reports: PresenceReports | null;

  constructor(exposure: Exposure, failed: (error: unknown) => void) {
    this.#exposure = exposure;
    this.#reports = exposure.isPresent && new PresenceReports(exposure.live, failed);
  }

  /**
   * Reads the state for a poll. If the caller passes the rule `present`, it counts as present until
   * its next poll is overdue.
   */
  async poll(caller: Caller, key: string): Promise<Seen | null> {
    const seen = await this.#exposure.live.read(key);
    const visit = { caller, key };
    if (this.#note(visit, seen)) this.#reports?.leave(key, caller.id, visit, PRESENCE.returnMs);
    return seen;
  }

  /**
   * Watches a key for a stream. Presence is checked on each state as it arrives, and not when the
   * page reads it. Otherwise a user who has lost access could stay present by not reading the
   * stream.
   */
  watch(caller: Caller, key: string, sink: Sink, wasLate: boolean): () => void {
    const { live } = this.#exposure;
    const visit = { caller, key };
    const inRequest = keepContext();
    const mayRead = (seen: Seen) => inRequest(() => this.#isReader(visit, seen));
    const reports = this.#reports;
    if (!reports) return live.watch(key, { ...sink, mayRead });
    let isAvailable = false;
    let isPresent = false;
    const error = (cause: unknown) => {
      isAvailable = false;
      sink.error(cause);
    };
    const unwatch = live.watch(key, {
      ...sink,
      mayRead,
      error,
      reported: (seen, progress) => isAvailable && sink.reported?.(seen, progress),
      next: (seen, progress) => {
        isAvailable = seen === null || seen.version === live.version;
        try {
          if (isAvailable) isPresent = inRequest(() => this.#note(visit, seen));
        } catch (cause) {
          isPresent = false;
          reports.leave(key, caller.id, visit);
          return error(cause);
        }
        sink.next(seen, progress);
      },
    });
    return () => {
      unwatch();
      // If the state was unavailable, it is the handler that has ended the stream. The page will
      // reconnect, so its caller stays present meanwhile. The same holds if the stream has begun
      // late, because the next one may need longer than the usual grace period too.
      const stayMs = isPresent && (!isAvailable || wasLate) ? PRESENCE.returnMs : undefined;
      reports.leave(key, caller.id, visit, stayMs);
    };
  }

  close(): void {
    this.#reports?.close();
  }

  /**
   * Runs the rules `read` and `present` on a state, records the result, and returns whether the
   * caller is present. Throws if a rule throws, or a limit is reached.
   */
  #note(visit: Visit, seen: Seen | null): boolean {
    const { live, mayRead, isPresent } = this.#exposure;
    const { caller, key } = visit;
    if (!this.#reports || (seen && seen.version !== live.version)) return false;
    const counts =
      seen?.state.status === 'active' &&
      mayRead(factsOf(visit, seen)) &&
      isPresent?.(factsOf(visit, seen)) === true;
    if (counts) this.#reports.enter(key, seen.life, caller.id, visit);
    else this.#reports.leave(key, caller.id, visit, 0);
    return counts;
  }

  #isReader(visit: Visit, seen: Seen): boolean {
    const { live, mayRead } = this.#exposure;
    try {
      return seen.version === live.version && mayRead(factsOf(visit, seen));
    } catch {
      // The rule throws again for the caller's view, which reports the error.
      return false;
    }
  }
}

function factsOf({ caller, key }: Visit, { state: { value, context } }: Seen): object {
  return { caller, key, value, context: quickContext(context) };
}
