/**
 * Distinguishes an index or sort function that a deploy has corrected from one that reads the date
 * or a random number. Both return values that differ from the stored ones. But rewriting the record
 * for the latter would destroy values such as the day of the last write.
 */
import { readsDate } from '../../system/reads-date.ts';
import { fieldNames, fieldsFrom } from '../entity/kind/indexed-fields.ts';
import type { EntityKind } from '../entity/kind/kind.ts';
import type { Fields } from '../store/search.ts';

/** Whether `present`, which is computed from `context`, should replace the stored values. */
export function hasCorrectedIndex(
  kind: EntityKind,
  context: unknown,
  stored: Fields = {},
  present: Fields = {},
): boolean {
  return fieldNames(kind).some((name) => {
    // Null means that the function has failed, which must not erase a stored value.
    const value = present[name] ?? null;
    if (value === null || value === stored[name]) return false;
    if (stored[name] === null) return true;
    let again: Fields | undefined;
    const isDated = readsDate(() => {
      again = fieldsFrom(withOnly(kind, name), context, () => {});
    });
    return !isDated && again?.[name] === value;
  });
}

/** The kind with only the functions that compute this field. */
function withOnly(kind: EntityKind, field: string): EntityKind {
  const sorts = [...kind.sorts].filter(([, sort]) => sort.field === field);
  const name = sorts[0]?.[1].within ?? field;
  const index = [...kind.index].filter(([each]) => each === name);
  return { ...kind, index: new Map(index), sorts: new Map(sorts) };
}
