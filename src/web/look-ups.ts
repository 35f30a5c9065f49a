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
    return this.#keepRecent(this.#slowReturns, WEB.slowLookUpMs) > 0;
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
      if (clock.now() - start.at < WEB.slowLookUpMs) return;
      this.#keepRecent(this.#slowReturns.add({ at: clock.now() }), WEB.slowLookUpMs);
    }, end);
    return inTime(lookUp, '`caller`', this.#settings, () => this.#backlogMs());
  }

  /** How long the running calls will take at the current rate, or 0 if there is no such rate. */
  #backlogMs(): number {
    // A call that never settles would otherwise stay in memory, and inflate every later estimate.
    const running = this.#keepRecent(this.#running, WEB.maxBacklogMs);
    if (!this.hasBacklog()) return 0;
    const backlogMs = (running * WEB.slowLookUpMs) / this.#slowReturns.size;
    return Math.min(Math.round(backlogMs), WEB.maxBacklogMs);
  }

  /** Removes the moments that are older than `ms`, and returns how many are left. */
  #keepRecent(moments: Set<Moment>, ms: number): number {
    const since = this.#settings.live.clock.now() - ms;
    for (const moment of moments) {
      if (moment.at > since) break;
      moments.delete(moment);
    }
    return moments.size;
  }
}
