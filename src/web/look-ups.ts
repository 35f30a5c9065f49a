/**
 * Waits for the calls of `caller`, and measures their backlog. A call goes on after its request has
 * ended, so pages that asked again at once would keep a session store busy with calls that nobody
 * waits for.
 */
import { isThenable } from '../codec/realm.ts';
import { WEB } from '../limits/web.ts';
import { inTime } from './in-time.ts';
import type { Settings } from './options.ts';

interface Moment {
  readonly at: number;
}

export class LookUps {
  readonly #settings: Settings;
  /** The calls that have not settled, including those that have timed out, by their start. */
  readonly #running = new Set<Moment>();
  /** Only slow calls count, since one that a cache answers does not show how fast a queue moves. */
  readonly #slowReturns = new Set<Moment>();

  constructor(settings: Settings) {
    this.#settings = settings;
  }

  /** Whether slow calls are returning. That is not so if the session store hangs, or is down. */
  hasBacklog(): boolean {
    return keepSince(this.#slowReturns, this.#settings.live.clock.now() - WEB.slowLookUpMs) > 0;
  }

  /** Rejects with the error of `caller`, or with LateError. */
  wait<T>(result: T | PromiseLike<T>): T | Promise<T> {
    if (!isThenable(result)) return result;
    const { clock } = this.#settings.live;
    const start = { at: clock.now() };
    const end = () => this.#running.delete(start);
    this.#running.add(start);
    // Convert it only once, because a query builder runs its query at each call of `then`.
    const lookUp = Promise.resolve(result);
    lookUp.then(() => {
      end();
      const at = clock.now();
      if (at - start.at < WEB.slowLookUpMs) return;
      keepSince(this.#slowReturns.add({ at }), at - WEB.slowLookUpMs);
      // Much older calls do not wait in the same queue, but probably hang. The margin allows for a
      // store that answers a crowd out of order.
      keepSince(this.#running, start.at - WEB.slowLookUpMs);
    }, end);
    return inTime(lookUp, '`caller`', this.#settings, () => this.#backlogMs(start));
  }

  /** How long the running calls will take at the current rate, or 0 if `call` is in no backlog. */
  #backlogMs(call: Moment): number {
    // A call that never settles would otherwise stay in memory until a slow one returns.
    const running = keepSince(this.#running, this.#settings.live.clock.now() - WEB.maxBacklogMs);
    if (!this.#running.has(call) || !this.hasBacklog()) return 0;
    const backlogMs = (running * WEB.slowLookUpMs) / this.#slowReturns.size;
    return Math.min(Math.round(backlogMs), WEB.maxBacklogMs);
  }
}

/** Removes the moments up to `since`, and returns how many are left. */
function keepSince(moments: Set<Moment>, since: number): number {
  for (const moment of moments) {
    if (moment.at > since) break;
    moments.delete(moment);
  }
  return moments.size;
}
