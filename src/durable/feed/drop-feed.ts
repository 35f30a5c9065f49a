/**
 * Removes a feed, using many short statements. First the feed's name is removed from the entities'
 * rows. That is needed because an entity keeps writing to every feed that its row names, even one
 * that the application no longer declares. Then the feed's waiting transitions are deleted.
 */
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { DURABLE } from '../../limits/durable.ts';
import { pause } from '../../support/timers.ts';
import { OWNERSHIP_TIMING } from '../ownership/timing.ts';
import { feedKindOf } from '../record/transition-entry.ts';
import { randomId } from '../store/entity-store.ts';
import { servedIn } from '../store/served.ts';
import { keyFault } from '../store/storable.ts';
import { abandonBackfill, type BackfillHost } from './backfill-portion.ts';

interface DropRequest {
  readonly feed: string;
  /**
   * How far the removal has got:
   * - A key: the feed's name has been removed from the entities' rows up to this key ('' at first).
   * - Null: all rows are done, and the feed's waiting transitions are to be deleted.
   */
  readonly after: string | null;
}

interface Dropped extends Pick<DropRequest, 'after'> {
  readonly steps: number;
}

/**
 * Deletes a feed by calling `drop` until nothing is left. Resolves to the number of deleted
 * transitions.
 */
export async function dropFeed(
  feed: string,
  drop: (request: DropRequest) => Promise<Dropped>,
): Promise<number> {
  let total = 0;
  for (let after: string | null = ''; ;) {
    const dropped: Dropped = await drop({ feed, after });
    total += dropped.steps;
    if (after === null && dropped.steps < DURABLE.maxCleaned) return total;
    after = dropped.after;
  }
}

/**
 * Handles one `DropRequest` from `dropFeed`, on a node that serves the kind. While the request has
 * a cursor in `after`, this removes the feed's name from the next page of entities. Once `after` is
 * null, it deletes one batch of the feed's waiting transitions.
 *
 * @throws InvalidEntityOptionError, StoreError
 */
export async function dropPortion(
  served: Pick<BackfillHost, 'kind' | 'store' | 'clock' | 'random' | 'leases'>,
  args: unknown,
): Promise<Dropped> {
  const { kind, store, random } = served;
  const { feed, after } = fieldsOf(args);
  const isName = typeof feed === 'string' && keyFault(feed) === null && !feed.includes('/');
  if (!isName || Buffer.byteLength(kind.name + feed) >= DURABLE.maxKindBytes) {
    throw new InvalidEntityOptionError(`dropFeed() needs the name of a feed, got ${preview(feed)}`);
  }
  // Check the feeds of all nodes. This request may have reached a node whose build lacks the feed,
  // while other nodes still declare it.
  const declaring = served
    .leases()
    .find(({ serves }) =>
      serves.some((each) => each.kind === kind.name && each.feeds?.includes(feed)),
    );
  if (declaring || kind.feeds.includes(feed)) {
    const where = declaring ? ` on ${declaring.name}` : '';
    throw new InvalidEntityOptionError(
      `'${kind.name}' still declares ${preview(feed)}${where}: first remove it from \`feeds\` on all nodes`,
    );
  }
  if (after === null) return { after, steps: await store.dropSteps(feedKindOf(kind.name, feed)) };
  const from = typeof after === 'string' && keyFault(after) === null ? after : '';
  // The other nodes write the feed until their next renewal shows that no lease declares it. That
  // would put its name back into the rows.
  const writers = served.leases().filter(({ serves }) => servedIn(serves, kind.name));
  if (from === '' && writers.length > 1) await pause(served.clock, 2 * OWNERSHIP_TIMING.renewMs);
  if (from === '') await abandonBackfill(served, feed);
  return { after: await store.endFeed(kind.name, feed, from, randomId(random)), steps: 0 };
}
