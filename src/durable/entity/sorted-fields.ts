/**
 * The stored form of a kind's `sort`. Each sort is one more indexed field, whose values are strings
 * that order like the numbers. A release without sorts removes such a field like any index that its
 * kind lacks, which makes sorted lists `outdated` instead of wrong.
 */

export interface Sort {
  /** The name of the stored field. It includes `within`, so changing that outdates the records. */
  readonly field: string;
  readonly by: (state: { readonly context: unknown }) => unknown;
  /** The index whose values each have their own order; null for one order of the whole kind. */
  readonly within: string | null;
}

export type SortOptions = Readonly<
  Record<string, { readonly by: Sort['by']; readonly within?: string | undefined }>
>;

/** The value of a field without a row in chartmesh_field, as when `by` returns null. */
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
 * The start of all stored values that share a JSON value of the index `within`. Without the space,
 * the range of the value `1` would include that of `12`.
 */
export function prefixOf(withinValue: string | null): string {
  return withinValue === null ? '' : `${withinValue} `;
}

/** Encodes a number as hexadecimal digits whose byte order is the order of the numbers. */
export function sortable(value: number): string {
  const bytes = Buffer.alloc(8);
  // -0 equals 0, so both need the same digits.
  bytes.writeDoubleBE(value === 0 ? 0 : value);
  // IEEE 754 orders by magnitude. Inverting all bits reverses the negative numbers, and setting the
  // sign bit of the others puts those last.
  const mask = value < 0 ? 0xffff_ffff_ffff_ffffn : 0x8000_0000_0000_0000n;
  return (bytes.readBigUInt64BE() ^ mask).toString(16).padStart(SORTABLE_LENGTH, '0');
}
