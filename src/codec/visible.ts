/**
 * `isDeepStrictEqual` and `inspect` of Node.js see only properties. So they take all Temporal
 * values of one type as equal, and print them as `{}`. Use these functions for users' values.
 */
import { type InspectOptions, inspect, isDeepStrictEqual } from 'node:util';
import { isSuppressed, nestedFieldsOf } from '../errors/nested.ts';
import { isError } from '../errors/short-text.ts';
import { isPlain } from '../fields.ts';
import { FIXED } from '../limits.ts';
import { isTemporal, type TemporalValue, temporalTypeOf } from '../support/temporal.ts';
import { temporalParts } from './temporal-parts.ts';
import { isCollection, Walk } from './walk.ts';

/** Like `isDeepStrictEqual`, but also compares Temporal values and suppressed errors. */
export function isEqual(one: unknown, other: unknown): boolean {
  if (Object.is(one, other)) return true;
  if (!isDeepStrictEqual(one, other)) return false;
  const visible = withVisible(one, partsOf);
  return visible === one || isDeepStrictEqual(visible, withVisible(other, partsOf));
}

/** Like `inspect`, but prints a Temporal value as in `Temporal.PlainDate 2027-02-28`. */
export function inspectValue(value: unknown, options: InspectOptions): string {
  const printed = (part: TemporalValue) => ({
    [inspect.custom]: () => `Temporal.${temporalTypeOf(part)} ${String(part)}`,
  });
  return inspect(withVisible(value, printed), options);
}

const partsOf = (value: TemporalValue) => temporalParts(value) ?? [String(value)];

const WALK = {
  maxDepth: FIXED.maxDecodeDepth,
  maxValues: Number.POSITIVE_INFINITY,
  cut: (container: object) => container,
  keepsUnchanged: true,
  visitsMapKeys: true,
};

/** Replaces each Temporal value. Only the containers around one are copied. */
function withVisible(root: unknown, replace: (value: TemporalValue) => unknown): unknown {
  const walk = new Walk(WALK);
  // An object that occurs many times is searched once.
  const copies = new Map<object, unknown>();
  const visit = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null) return value;
    if (!copies.has(value)) copies.set(value, copy(value));
    return copies.get(value);
  };
  const copy = (value: object): unknown => {
    if (isTemporal(value)) return replace(value);
    if (isPlain(value) || isCollection(value)) return walk.into(value, visit);
    if (!isError(value)) return value;
    const { name, message, cause } = value;
    const fields = { ...value, name, message, cause, ...nestedFieldsOf(value) };
    const replaced = walk.into(value, visit, fields);
    return replaced === fields && !isSuppressed(value) ? value : replaced;
  };
  return visit(root);
}
