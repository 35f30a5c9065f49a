/**
 * The order of a list: by key, or by one of the kind's declared sorts. An order finds the next
 * entities, and compares their positions.
 */
import { InvalidEntityOptionError } from '../../errors/durable.ts';
import { preview } from '../../errors.ts';
import { LISTS } from '../../limits/durable.ts';
import { pause } from '../../support/timers.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import { prefixOf, SORTABLE_LENGTH, type Sort, sortable } from '../entity/kind/sorted-fields.ts';
import { byValue, compareStrings } from '../store/comparators.ts';
import type { Conditions, Fields, FoundKey, SortEntry } from '../store/search.ts';
import type { CheckedFilter } from './filter.ts';
import { type SearchHost, search } from './search-plan.ts';

export interface Positioned extends FoundKey {
  readonly position: string;
}

/**
 * An order in which entities are listed. Each entity has a position in it, which is the string that
 * the option `after` takes. The empty string means the start of the list.
 */
export interface Order {
  /**
   * Finds the next `limit` matching entities. It returns fewer only at the end of the list.
   *
   * @throws StoreError
   */
  find(
    host: SearchHost,
    conditions: Conditions,
    after: string,
    limit: number,
  ): Promise<Positioned[]>;
  /**
   * The position of an entity in this order, given its stored index fields. Null if it has no sort
   * value, or one outside the requested range.
   */
  positionOf(key: string, fields: Fields | undefined): string | null;
  compare(a: string, b: string): number;
}

/**
 * The order that the filter requests: one of the kind's sorts, or by key.
 *
 * @throws InvalidEntityOptionError
 */
export function orderOf(kind: EntityKind, filter: CheckedFilter): Order {
  const sort = filter.sort === null ? undefined : kind.sorts.get(filter.sort);
  return sort ? sortOrder(sort, filter) : keyOrder(filter.descending);
}

export function keyOrder(descending: boolean): Order {
  return {
    find: async (host, conditions, after, limit) => {
      const { keys } = await search(host, conditions, after, limit, { descending });
      return keys.map((found) => ({ ...found, position: found.key }));
    },
    positionOf: (key) => key,
    compare: comparator(descending),
  };
}

function comparator(descending: boolean): Order['compare'] {
  return descending ? (a, b) => compareStrings(b, a) : compareStrings;
}

/**
 * The order of a `sort`. Its positions are cursors: the encoded sort value, a colon, and the key.
 */
function sortOrder({ field, within }: Sort, filter: CheckedFilter): Order {
  const { descending, from, below } = filter;
  const group = filter.fields.find((each) => each.field === within);
  if (within !== null && group === undefined) {
    const need = `so \`where\` must have a value for ${preview(within)}`;
    throw new InvalidEntityOptionError(
      `the sort ${preview(filter.sort)} is declared within an index, ${need}`,
    );
  }
  const prefix = prefixOf(group?.value ?? null);
  const [low, high] = [prefix + sortable(from), prefix + sortable(below)];
  const cursorOf = ({ value, key }: SortEntry) => `${value.slice(prefix.length)}:${key}`;
  const startAfter = (cursor: string): SortEntry => {
    // The requested range of sort values includes `low` and excludes `high`. The first page starts
    // after a dummy entry, whose empty key sorts before all real entries with the same value. So an
    // ascending scan from `low` includes that value, and a descending scan from `high` skips it.
    const bound = { value: descending ? high : low, key: '' };
    if (cursor === '') return bound;
    const value = prefix + cursor.slice(0, SORTABLE_LENGTH);
    const entry = { value, key: cursor.slice(SORTABLE_LENGTH + 1) };
    return byValue(entry, bound) < 0 === descending ? entry : bound;
  };
  return {
    find: async ({ store, clock }, conditions, cursor, limit) => {
      const end = descending ? low : high;
      const scan = { ...conditions, order: 'value', field, descending, end } as const;
      const found: Positioned[] = [];
      let after = startAfter(cursor);
      for (let steps = limit; ; steps = Math.min(steps * LISTS.growth, LISTS.maxSortSteps)) {
        const { entries = [] } = await store.find({ ...scan, after, steps });
        for (const { value, key, bytes } of entries) {
          if (bytes !== null) found.push({ key, bytes, position: cursorOf({ value, key }) });
        }
        const last = entries[steps - 1];
        if (last === undefined || found.length >= limit) return found.slice(0, limit);
        after = last;
        // SQLite is synchronous. Yield, so that the entities of this node can run.
        await pause(clock, 0);
      }
    },
    positionOf: (key, fields) => {
      const value = fields?.[field];
      if (!value || compareStrings(value, low) < 0 || compareStrings(value, high) >= 0) return null;
      return cursorOf({ value, key });
    },
    compare: comparator(descending),
  };
}
