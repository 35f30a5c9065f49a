/**
 * Finds the kinds with entities that become due soon. All kinds of a store share one statement, so
 * that the traffic of an idle node does not grow with their number.
 */
import type { Clock } from '../../ports.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { Alarm } from '../support/timers.ts';
import { type Alarms, HORIZON_MS } from './alarms.ts';

/**
 * The poll interval. Each poll finds the entities that become due within the next `HORIZON_MS`.
 * With an interval of half that time, the polls overlap, so no due time is missed if one is late.
 */
const POLL_MS = HORIZON_MS / 2;
/**
 * The row limit of the one query that looks for due entities of all kinds. A full result may have
 * missed some kinds, so each kind then runs its own query.
 */
const SAMPLE = 100;

type AlarmsByKind = ReadonlyMap<string, { readonly alarms: Pick<Alarms, 'shards' | 'poll'> }>;

export class DuePoll {
  readonly #store: Pick<StoreSession, 'due'>;
  readonly #clock: Clock;
  readonly #kinds: AlarmsByKind;
  readonly #alarm: Alarm;

  /** `kinds` is a live map, so each poll covers the kinds that are served at that time. */
  constructor(store: Pick<StoreSession, 'due'>, clock: Clock, kinds: AlarmsByKind) {
    this.#store = store;
    this.#clock = clock;
    this.#kinds = kinds;
    this.#alarm = new Alarm(clock, () => void this.#poll());
    this.#alarm.set(POLL_MS);
  }

  stop(): void {
    this.#alarm.stop();
  }

  async #poll(): Promise<void> {
    this.#alarm.set(POLL_MS);
    const shards = [...this.#kinds.values()].flatMap(({ alarms }) => alarms.shards);
    if (shards.length === 0) return;
    const before = this.#clock.wallNow() + HORIZON_MS;
    // If this statement fails, let each kind poll for itself. Those polls retry until the store is
    // back.
    const found = await this.#store.due(shards, before, SAMPLE).catch(() => null);
    for (const [name, { alarms }] of this.#kinds) {
      const mayBeDue = !found || found.length === SAMPLE || found.some(({ kind }) => kind === name);
      if (mayBeDue) alarms.poll();
    }
  }
}
