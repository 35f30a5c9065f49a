/**
 * Returns the first rows that fit within `limit` rows and `maxBytes` bytes. The very first row is
 * included even if it exceeds `maxBytes`.
 */
export function firstRows<Row extends { readonly bytes: number }>(
  candidates: Iterable<Row>,
  limit: number,
  maxBytes: number,
): { readonly rows: readonly Row[]; readonly hasMore: boolean } {
  const rows: Row[] = [];
  let bytes = 0;
  for (const row of candidates) {
    bytes += row.bytes;
    const isFull = rows.length >= limit || (rows.length > 0 && bytes > maxBytes);
    if (isFull) return { rows, hasMore: true };
    rows.push(row);
  }
  return { rows, hasMore: false };
}
