/** Lets tests list the rows of a store, by translating a simple query into calls of `find`. */
import type { EntityRow } from '../../../src/durable/store/entity-store.ts';
import type { Searches } from '../../../src/durable/store/search.ts';

export interface EntityQuery {
  readonly kind: string;
  /** Only entities in these states. */
  readonly states?: readonly string[];
  /** Only entities in other states than these. */
  readonly except?: readonly string[];
  /** Only entities that entered their state before this wall-clock time in ms. */
  readonly before?: number;
  /** Only keys that contain this string. */
  readonly text?: string;
  readonly isHalted?: boolean;
  /** The cursor: the last row of the previous page. */
  readonly after?: Pick<EntityRow, 'since' | 'key'>;
  readonly limit: number;
}

/**
 * Lists a page of entities, those longest in their state first.
 *
 * @throws StoreError, UnstorableTextError
 */
export async function listByFind(
  store: Pick<Searches, 'find'>,
  query: EntityQuery,
): Promise<readonly EntityRow[]> {
  const { kind, states, except = [], before, text = '', isHalted, after = null, limit } = query;
  const { rows = [] } = await store.find({
    order: 'since',
    kind,
    skippedStates: except,
    skippedSorts: [],
    fields: [],
    status: isHalted ? 'halted' : null,
    before: before === undefined ? null : Math.ceil(before),
    text,
    after,
    limit,
  });
  // `find` can exclude states, but cannot select them. So if the page has rows outside
  // `query.states`, exclude their states and search again. Each search excludes at least one more
  // state, so the recursion ends.
  const others = rows
    .map(({ state }) => state)
    .filter((state) => states?.includes(state) === false);
  if (others.length === 0) return rows;
  return listByFind(store, { ...query, except: [...new Set([...except, ...others])] });
}
