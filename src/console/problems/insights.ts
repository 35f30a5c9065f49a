/**
 * Computes what the stuck instances of a state have in common (an `Insight`). This runs in the
 * background, since sampling instances costs more than counting them.
 */
import type { Clock } from '../../ports.ts';
import type { Insight } from '../protocol/views.ts';
import { insightOf } from './insight.ts';
import type { ClusterCounts, Source } from './source.ts';

const FRESH_MS = 10_000;
/** The most states, across all machines, for which insights are kept at one time. */
const MAX_STATES = 20;

export class Insights {
  readonly #source: Source;
  readonly #clock: Clock;
  readonly #known = new Map<string, { readonly at: number; readonly found?: Insight }>();

  constructor(source: Source, clock: Clock) {
    this.#source = source;
    this.#clock = clock;
  }

  /**
   * Returns the last result immediately. If that is outdated, it also starts computing a new one
   * for a later request.
   */
  of(machine: string, state: string, counts: ClusterCounts): Insight | undefined {
    const key = `${machine} ${state}`;
    const known = this.#known.get(key);
    const now = this.#clock.wallNow();
    if (known && now - known.at < FRESH_MS) return known.found;
    if (!known && !this.#hasRoom(now)) return undefined;
    this.#known.set(key, { ...known, at: now });
    const { states = {} } = counts.machines.find((each) => each.machine === machine) ?? {};
    const stuckMs = states[state]?.declaredMs ?? Number.POSITIVE_INFINITY;
    insightOf(this.#source, { machine, state, stuckMs, states }, now).then(
      (found) => this.#known.set(key, { at: now, found }),
      // The view's own list reports a node or a store that does not answer.
      () => {},
    );
    return known?.found;
  }

  /** Evicts the states that no request asks for any more. */
  #hasRoom(now: number): boolean {
    for (const [key, { at }] of this.#known) {
      if (now - at > 2 * FRESH_MS) this.#known.delete(key);
    }
    return this.#known.size < MAX_STATES;
  }
}
