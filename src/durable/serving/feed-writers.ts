/** Finds out when the other nodes of a kind have begun to write this node's new feeds. */
import type { LeaseId, LeaseRow } from '../store/entity-store.ts';
import { servedIn } from '../store/served.ts';

/** A node reads the leases at each renewal, and the first one may already be under way. */
const RENEWALS = 2;

export interface Leases {
  readonly leases: readonly LeaseRow[];
  readonly leaseId: LeaseId | null;
}

/**
 * Returns a function, to be polled, that is true while a node without one of the `feeds` may not
 * have read this node's lease yet. Each node writes the feeds that it finds in any lease.
 */
export function awaitsWriters(kind: string, feeds: readonly string[], of: Leases): () => boolean {
  let beats: ReadonlyMap<LeaseId, number> | null = null;
  const lacksFeed = ({ serves }: LeaseRow) =>
    feeds.some((feed) => !servedIn(serves, kind)?.feeds?.includes(feed));
  return () => {
    const own = of.leases.find(({ life }) => life === of.leaseId);
    // Until 2.0.0 is gone: its leases name no chart, and its nodes write only their own feeds.
    const writers = of.leases.filter(
      (each) => each !== own && servedIn(each.serves, kind)?.chart && lacksFeed(each),
    );
    if (own === undefined || lacksFeed(own)) return writers.length > 0;
    beats ??= new Map(writers.map(({ life, beat }) => [life, beat]));
    return writers.some(({ life, beat }) => beat < (beats?.get(life) ?? -RENEWALS) + RENEWALS);
  };
}
