/** Counts the entities of a kind that have finished in each minute of the last hour. */

import type { LastHour } from '../../inventory/last-hour.ts';
import { positionText } from '../../inventory/machine-record.ts';
import { MAX_COUNTED } from '../../inventory/stored.ts';
import type { Clock } from '../../ports.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import type { StoreSession } from '../store/entity-store.ts';
import { MINUTE_MS } from '../store/minute-counts.ts';
import { valueIn } from './stored-states.ts';

const MINUTES = 60;

interface HourHost {
  readonly kind: Pick<EntityKind, 'name' | 'forgetAfterMs' | 'forgetSoonerMs'>;
  readonly store: Pick<StoreSession, 'finalStates' | 'find'>;
  readonly clock: Pick<Clock, 'wallNow'>;
}

/** Reads at most `limit` index entries for each final state. @throws StoreError */
export async function lastHourOf(host: HourHost, limit = MAX_COUNTED): Promise<LastHour> {
  const { kind, store, clock } = host;
  const now = clock.wallNow();
  const first = Math.floor(now / MINUTE_MS) - MINUTES + 1;
  const from = first * MINUTE_MS;
  const expired = Math.ceil((now - (kind.forgetAfterMs ?? Infinity)) / MINUTE_MS) - first;
  let unknown: LastHour['unknown'] = expired > 0 ? { minutes: expired, cause: 'retention' } : null;
  const states = [];
  for (const { state } of await store.finalStates(kind.name)) {
    const search = { order: 'minute', kind: kind.name, state, from, limit } as const;
    const { minutes = [] } = await store.find(search);
    const counts = Array<number>(MINUTES).fill(0);
    let [total, oldest] = [0, 0];
    for (const { minute, count } of minutes) {
      // Count a future minute as the current one, since the clock of the node that wrote the record
      // may be ahead.
      oldest = Math.min(minute - first, MINUTES - 1);
      counts[oldest] = (counts[oldest] ?? 0) + count;
      total += count;
    }
    if (total >= limit && oldest >= (unknown?.minutes ?? 0))
      unknown = { minutes: oldest + 1, cause: 'bound' };
    if (total > 0) states.push({ state: positionText(valueIn(state)), counts });
  }
  states.sort((a, b) => (a.state < b.state ? -1 : 1));
  const forgottenSooner = [...kind.forgetSoonerMs].flatMap(([state, ms]) =>
    now - ms > from ? state : [],
  );
  return { from, unknown, states, ...(forgottenSooner.length > 0 && { forgottenSooner }) };
}
