/**
 * Finds the kinds with entities that become due soon. All kinds of a store share one statement, so
 * that the traffic of an idle node does not grow with their number.
 */
import type { Clock } from '../../ports.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { Alarm } from '../support/timers.ts';
import { type Alarms, HORIZON_MS } from './alarms.ts';

/** Two polls fit into the horizon of the timers, so a late poll misses no due time. */
const POLL_MS = HORIZON_MS / 2;
/** If more entities than this become due, the node is not idle, and each kind reads its own. */
const SAMPLE = 100;

type AlarmsByKind = ReadonlyMap<string, { readonly alarms: Pick<Alarms, 'shards' | 'look'> }>;

export class DuePoll {
  readonly #store: Pick<StoreSession, 'due'>;
  readonly #clock: Clock;
  readonly #kinds: AlarmsByKind;
  readonly #alarm: Alarm;

  /** `kinds` is read again for each poll. */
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
    // After a failure all kinds read for themselves, and retry until the store is back.
    const found = await this.#store.due(shards, before, SAMPLE).catch(() => null);
    for (const [name, { alarms }] of this.#kinds) {
      const mayBeDue = !found || found.length === SAMPLE || found.some(({ kind }) => kind === name);
      if (mayBeDue) alarms.look();
    }
  }
}
