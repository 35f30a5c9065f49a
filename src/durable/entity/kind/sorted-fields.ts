/**
 * Defines how the values of a kind's option `sort` are stored. Like an index, each sort is a named
 * field with rows in the table `chartmesh_field`. Its numbers are encoded as strings that have the
 * same order.
 *
 * An entity may lack such a field, because a release of chartmesh that predates sorts has written
 * it. A sorted `list` then fails with the reason `outdated`, so that it never silently omits the
 * entity.
 */

export interface Sort {
  /**
   * The field name under which the sort's values are stored, such as `total/customer` for the sort
   * `total` with `within: 'customer'`. The name includes `within`, so that values that were stored
   * before a change of that option are not used: `list` fails with the reason `outdated` instead.
   */
  readonly field: string;
  readonly by: (state: { readonly context: unknown }) => unknown;
  /**
   * The name of an index, such as `customer`. Entities with the same value in that index are sorted
   * among themselves. Null if all entities of the kind are sorted together.
   */
  readonly within: string | null;
}

export type SortOptions = Readonly<
  Record<string, { readonly by: Sort['by']; readonly within?: string | undefined }>
>;

/**
 * The stored value of an index or a sort in which the entity must not appear, as when the sort's
 * `by` returns null. The value is kept in the entity's column `fields`, but gets no row in the
 * lookup table `chartmesh_field`, so `list` does not find the entity by it.
 */
export const NO_ROW = '';

/** The number of hexadecimal digits that `sortable` returns. */
export const SORTABLE_LENGTH = 16;

/**
 * Converts a kind's option `sort`, which names the orders that `list` can use, to a map by name.
 * The map is in alphabetical order.
 */
export function sortsOf(options: SortOptions = {}): ReadonlyMap<string, Sort> {
  const sorts = Object.entries(options).sort(([a], [b]) => (a < b ? -1 : 1));
  return new Map(
    sorts.map(([name, { by, within }]) => [
      name,
      // Sorts and indexes are stored under field names in one table. The slash keeps a sort's field
      // apart from an index with the same name, because index names cannot contain a slash.
      { field: `${name}/${within ?? ''}`, by, within: within ?? null },
    ]),
  );
}

/**
 * The prefix of the stored values of a sort with the option `within`. With `within: 'customer'`,
 * each value starts with the entity's customer as JSON, so that one customer's entities are
 * adjacent. The prefix ends in a space, so that the prefix for `1` does not match `12`.
 */
export function prefixOf(withinValue: string | null): string {
  return withinValue === null ? '' : `${withinValue} `;
}

/** Encodes a number as hexadecimal digits whose byte order is the order of the numbers. */
export function sortable(value: number): string {
  const bytes = Buffer.alloc(8);
  // -0 equals 0, so both need the same digits.
  bytes.writeDoubleBE(value === 0 ? 0 : value);
  // Apart from the sign bit, the bytes of a double sort by magnitude. So invert all bits of a
  // negative number, to put the lowest first. Set the sign bit of any other number, to put it after
  // the negative ones.
  const mask = value < 0 ? 0xffff_ffff_ffff_ffffn : 0x8000_0000_0000_0000n;
  return (bytes.readBigUInt64BE() ^ mask).toString(16).padStart(SORTABLE_LENGTH, '0');
}
