/** Forwards the messages of a kind between two stores that this process has open. */
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import type { RelayBatch, StoreSession } from '../store/entity-store.ts';

/**
 * Senders may keep the inbox from ever being empty. A batch that is not full ends a round of
 * `pack`, which takes all rows that existed at its start. The first two may have begun earlier.
 */
const MAX_ROUNDS = 3;

export interface Sessions {
  readonly source: StoreSession;
  readonly target: StoreSession;
}

/**
 * Resolves to the number of messages once the target has all that waited at the time of the call.
 * Other processes may forward the same kind meanwhile, since the target ignores a repeated batch.
 *
 * @throws StoreError
 */
export async function forwardAll({ source, target }: Sessions, kind: string, clock: Clock) {
  let [count, rounds] = [0, 0];
  for (let arrived: number | null = null; ; ) {
    const batch = await source.pack(kind, arrived, Math.floor(clock.wallNow()));
    if (batch === null) return count;
    await target.unpack(kind, batch.origin ?? source.id, batch);
    arrived = batch.number;
    count += batch.rows.length;
    if (!mayBeFull(batch)) rounds += 1;
    if (rounds > MAX_ROUNDS) return count;
  }
}

function mayBeFull({ rows }: RelayBatch): boolean {
  const bytes = rows.reduce((sum, { body, event }) => sum + (body ?? event ?? '').length, 0);
  return rows.length === DURABLE.maxBatch || bytes > DURABLE.maxInboxBytes / 2;
}
