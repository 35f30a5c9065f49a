/** Forwards the messages of a kind between two stores that this process has open. */
import { DURABLE } from '../../limits/durable.ts';
import type { Clock } from '../../ports.ts';
import type { RelayBatch, StoreSession } from '../store/entity-store.ts';

/**
 * Limits the number of rounds, because new messages may keep the inbox from ever being empty. In
 * one round, `pack` takes all rows that existed when the round began, and a batch that is not full
 * marks its end. The first two rounds may have begun before this call, so they do not prove that
 * all earlier messages have been forwarded.
 */
const MAX_ROUNDS = 3;

export interface Sessions {
  readonly source: StoreSession;
  readonly target: StoreSession;
}

/**
 * Moves a kind's messages from the inbox of `source` to that of `target`. Resolves to their number,
 * once all messages that were waiting at the time of the call have arrived. Other processes may
 * forward the same kind meanwhile, since the target ignores a repeated batch.
 *
 * @throws StoreError
 */
export async function forwardAll({ source, target }: Sessions, kind: string, clock: Clock) {
  let [count, rounds] = [0, 0];
  for (let arrived: number | null = null; ;) {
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
