/** Finds the shards whose steps wait because this node has reached a limit's `perNode`. */
import { STEALING } from '../../limits/stealing.ts';
import type { Ticket } from '../machine/permits.ts';
import { byUrgency, type Offer } from '../ownership/work-stealing.ts';
import { ByKind } from '../support/by-kind.ts';

/** Groups the waiting tickets of one limit by their shards. */
export function offersOf(limit: string, tickets: Iterable<Ticket>): readonly Offer[] {
  const offers = new ByKind<number, Offer>();
  let scanned = 0;
  for (const ticket of tickets) {
    const { home } = ticket.holder;
    if (home === undefined) continue;
    const { kind, shard } = home;
    const known = offers.get(kind, shard);
    const { priority, queuedAt } = known && byUrgency(known, ticket) <= 0 ? known : ticket;
    const count = (known?.count ?? 0) + 1;
    offers.set(kind, shard, { kind, shard, limit, priority, queuedAt, count });
    scanned += 1;
    if (scanned === STEALING.maxScannedSteps) break;
  }
  return offers.values();
}
