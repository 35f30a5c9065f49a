/** Finds the feeds whose handlers fail for one entity, for `show` and the console. */
import type { Holder } from '../../inventory/holder.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { failuresOf } from '../feed/retry-note.ts';
import { feedKindOf } from '../record/transition-entry.ts';
import type { FeedSession } from '../store/feed-session.ts';

/**
 * Returns the feeds whose handler has failed on the oldest entry that waits for this entity, or
 * null if there are none.
 */
export async function feedHolderOf(
  store: Pick<FeedSession, 'firstSteps'>,
  kind: Pick<EntityKind, 'name' | 'feeds'>,
  key: string,
): Promise<Holder | null> {
  const failing = kind.feeds.map(async (feed) => {
    const [first] = await store.firstSteps(feedKindOf(kind.name, feed), [key], 1);
    return first && failuresOf(first) > 0 ? [feed] : [];
  });
  const feeds = (await Promise.all(failing)).flat();
  return feeds.length > 0 ? { type: 'feed', feeds } : null;
}
