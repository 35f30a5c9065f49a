/**
 * The stored form of a kind's `sort`. Each sort is one more indexed field, whose values are strings
 * that order like the numbers. An earlier release removes such a field when it writes, like any
 * index that its kind lacks. Sorted lists then fail as `outdated`, and do not silently miss that
 * entity.
 */

export interface Sort {
  /**
   * The name of the stored field. It includes `within`, so that records count as outdated when that
   * option changes.
   */
  readonly field: string;
  readonly by: (state: { readonly context: unknown }) => unknown;
  /** The index whose values each have their own order; null for one order of the whole kind. */
  readonly within: string | null;
}

export type SortOptions = Readonly<
  Record<string, { readonly by: Sort['by']; readonly within?: string | undefined }>
>;

/** The stored value of a field that gets no row in `chartmesh_field`, as when `by` returns null. */
export const NO_ROW = '';

/** The number of hexadecimal digits that `sortable` returns. */
export const SORTABLE_LENGTH = 16;

/** The sorts by name, in the order of their names. */
export function sortsOf(options: SortOptions = {}): ReadonlyMap<string, Sort> {
  const sorts = Object.entries(options).sort(([a], [b]) => (a < b ? -1 : 1));
  return new Map(
    sorts.map(([name, { by, within }]) => [
      name,
      // No index name has a slash, so a sort and an index may have the same name.
      { field: `${name}/${within ?? ''}`, by, within: within ?? null },
    ]),
  );
}

/**
 * The prefix that the stored sort values share when their entities have this JSON value in the
 * sort's `within` index. It ends in a space, so that the prefix for `1` does not match `12`.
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
