/**
 * Defines how a kind's option `sort` is stored. Each sort is stored like an index, with its numbers
 * encoded as strings that have the same order. An earlier release does not know such a field, and
 * removes it when it writes the entity. A sorted `list` then fails as `outdated`, so it never
 * silently misses that entity.
 */

export interface Sort {
  /**
   * The name under which the sort's values are stored. It includes the option `within`, so that
   * existing records count as outdated when that option changes.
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
 * The empty string marks a field that the entity has, but that gets no row in the table
 * `chartmesh_field`. A sort whose `by` returns null is an example.
 */
export const NO_ROW = '';

/** The number of hexadecimal digits that `sortable` returns. */
export const SORTABLE_LENGTH = 16;

/** Converts the option `sort` to a map of `Sort`s, in alphabetical order of their names. */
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
 * A sort with `within` prefixes each stored value with the entity's value in that index, as JSON.
 * Returns that prefix. It ends in a space, so that the prefix for `1` does not match `12`.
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
