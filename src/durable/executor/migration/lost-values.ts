/** Finds the fields of a context that a migration removes, or has probably emptied by mistake. */
import { isPlain } from '../../../fields.ts';
import { type Incompatibility, IncompatibilityError, invalidValue } from './incompatibilities.ts';

const MAX_DEPTH = 8;
/**
 * The maximum number of fields that are reported for one entity and one type of problem. An object
 * that is keyed by ids could otherwise yield one finding for each id.
 */
const MAX_FIELDS = 10;

/** The paths in a context, such as `items[].price`. The items of a collection share one path. */
export class ContextPaths {
  readonly topLevel: readonly string[];
  readonly defined = new Set<string>();
  readonly empty = new Set<string>();
  /** A sample value, other than null, for each path that has no paths below it. */
  readonly leaves = new Map<string, unknown>();
  readonly #seen = new Set<unknown>();

  constructor(context: unknown) {
    this.topLevel = isPlain(context) ? Object.keys(context) : [];
    this.#add(context, 'context', 0);
  }

  #add(value: unknown, path: string, depth: number): void {
    const parts = partsOf(value);
    (value === undefined ? this.empty : this.defined).add(path);
    const isLeaf = parts === null && value !== undefined && value !== null;
    if (isLeaf && !isInvalid(value)) this.leaves.set(path, value);
    if (parts === null || depth === MAX_DEPTH || this.#seen.has(value)) return;
    this.#seen.add(value);
    for (const [suffix, part] of parts) this.#add(part, path + suffix, depth + 1);
  }
}

function partsOf(value: unknown): (readonly [suffix: string, part: unknown])[] | null {
  if (isPlain(value)) return Object.entries(value).map(([key, part]) => [`.${key}`, part]);
  const isCollection = Array.isArray(value) || value instanceof Set || value instanceof Map;
  return isCollection ? [...value.values()].map((part) => ['[]', part]) : null;
}

const isInvalid = (value: unknown) => Number.isNaN(value instanceof Date ? value.getTime() : value);

/** The path of each NaN and each invalid date. */
function invalidPathsIn(value: unknown, path: string, seen = new Set<unknown>()): string[] {
  if (isInvalid(value)) return [path];
  const parts = seen.has(value) ? null : partsOf(value);
  if (parts === null) return [];
  seen.add(value);
  return parts.flatMap(([suffix, part]) => invalidPathsIn(part, path + suffix, seen));
}

/**
 * Counts the NaNs and invalid dates in a stored value. Call it before the migrations, which may
 * change that value in place. The returned function throws an `IncompatibilityError` if the
 * migrated value has more of them. A stored NaN may thus move to another field.
 */
export function watchInvalidValues(stored: unknown, name: string): (migrated: unknown) => void {
  const before = invalidPathsIn(stored, name);
  return (migrated) => {
    const after = invalidPathsIn(migrated, name);
    if (after.length <= before.length) return;
    const known = new Set(before);
    throw new IncompatibilityError(invalidValue(after.find((path) => !known.has(path)) ?? name));
  };
}

export function lostValues(before: ContextPaths, after: ContextPaths): Incompatibility[] {
  // A new field without a value is merely optional, unless an old value has vanished too.
  const hasLoss = hasVanishedValue(before, after);
  const emptied = [...after.empty]
    .filter((path) => !after.defined.has(path) && !before.empty.has(path))
    .filter((path) => hasLoss || before.leaves.has(path));
  const kept = new Set(after.topLevel);
  return [
    emptied.map(lostValue),
    before.topLevel.filter((name) => !kept.has(name)).map(removedField),
  ].flatMap((found) => found.slice(0, MAX_FIELDS));
}

/**
 * Whether the migration seems to have lost a value instead of renaming it. A correct rename adds
 * one value for each that it removes, and each removed string appears again under another path.
 */
function hasVanishedValue(before: ContextPaths, after: ContextPaths): boolean {
  const gone = [...before.leaves].filter(([path]) => !after.defined.has(path));
  const added = [...after.leaves].filter(([path]) => !before.leaves.has(path));
  const values = new Set(after.leaves.values());
  return (
    gone.length > added.length ||
    gone.some(([, value]) => typeof value === 'string' && !values.has(value))
  );
}

function lostValue(name: string): Incompatibility {
  const text = `will get undefined in \`${name}\` from the migration`;
  const advice =
    'check the names that the migration reads, since the next write destroys the old values; to empty a field on purpose, omit it or use null';
  return { reason: 'lost_value', name, ofOne: `it ${text}`, ofMany: text, advice };
}

/** The words by which `migrate` recognises these notes in a report. */
export const REMOVED_FIELD = 'will no longer have the field';

function removedField(name: string): Incompatibility {
  const text = `${REMOVED_FIELD} \`${name}\` after the migration`;
  return { reason: 'removed_field', name, ofOne: `it ${text}`, ofMany: text };
}
