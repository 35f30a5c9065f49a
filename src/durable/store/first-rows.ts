/** Cuts a page of at most `limit` rows and `maxBytes` bytes. The first row may be of any size. */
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
