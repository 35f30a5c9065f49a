/** Comparators for rows, for the stores that sort in this process. */
import type { DueEntity, EntityRow } from './entity-store.ts';
import type { SortEntry } from './search.ts';

type Aged = Pick<EntityRow, 'since' | 'key'>;
type Due = Pick<DueEntity, 'kind' | 'key'> & { readonly due: number | null };

/**
 * Compares strings by their UTF-8 bytes, as the databases do. JavaScript compares UTF-16 code
 * units, which gives a different order above U+FFFF.
 */
export function compareStrings(a: string, b: string): number {
  if (a === b) return 0;
  let at = 0;
  while (a.charCodeAt(at) === b.charCodeAt(at)) at += 1;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

export function byAge(a: Aged, b: Aged): number {
  return a.since - b.since || compareStrings(a.key, b.key);
}

export function byValue(a: SortEntry, b: SortEntry): number {
  return compareStrings(a.value, b.value) || compareStrings(a.key, b.key);
}

export function byDue(a: Due, b: Due): number {
  return (
    (a.due ?? 0) - (b.due ?? 0) || compareStrings(a.kind, b.kind) || compareStrings(a.key, b.key)
  );
}
