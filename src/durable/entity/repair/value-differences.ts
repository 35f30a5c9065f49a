import { isEqual } from '../../../codec/visible.ts';
import { isPlain } from '../../../fields.ts';
import { shownPart } from '../../../redaction/redaction.ts';

/** A value that `repair` or `reopen` changes. */
export interface Difference {
  /** The value's path, such as `context.address.zip` or `input of charge.currency`. */
  readonly path: string;
  /**
   * The value before the change, shortened for display. Its secrets are redacted, unless a repair
   * sets `reveal`.
   */
  readonly from: unknown;
  /** The value after the change, shortened and redacted like `from`. */
  readonly to: unknown;
  /**
   * The types, such as `BigInt` and `Date`, that occur in `from` but not in `to`. They are listed
   * because the JSON of the two values may look the same.
   */
  readonly lostTypes?: readonly string[];
}

/** Returns a function that compares two values for a plan. */
export function differencesOf(isSecret: (name: string) => boolean, reveals: boolean) {
  const between = (
    path: string,
    from: unknown,
    to: unknown,
    names: readonly string[] = [],
  ): Difference[] => {
    if (isEqual(from, to)) return [];
    if (isPlain(from) && isPlain(to)) {
      return Object.keys({ ...from, ...to }).flatMap((name) =>
        between(`${path}.${name}`, from[name], to[name], [...names, name]),
      );
    }
    // Compare arrays item by item. If whole arrays were shown, redaction or truncation could hide
    // the item that differs.
    if (Array.isArray(from) && Array.isArray(to) && from.length === to.length) {
      return from.flatMap((item, at) => between(`${path}[${at}]`, item, to[at], names));
    }
    const show = (value: unknown) => shownPart(reveals ? [] : names, value, isSecret);
    const kept = new Set(typesIn(to));
    const lostTypes = to == null ? [] : [...new Set(typesIn(from))].filter((t) => !kept.has(t));
    const areLists = Array.isArray(from) && Array.isArray(to);
    return [
      { path, from: show(from), to: show(to), ...(lostTypes.length > 0 && { lostTypes }) },
      ...(areLists ? between(`${path}.length`, from.length, to.length, names) : []),
    ];
  };
  return between;
}

/**
 * Lists the types in a value, at any depth, that JSON cannot represent, such as `Date` or `BigInt`.
 * An instance of a custom class, such as an entity reference, is listed as `reference`.
 */
function typesIn(value: unknown): readonly string[] {
  if (isPlain(value) || Array.isArray(value)) return Object.values(value).flatMap(typesIn);
  if (value === null || !['object', 'bigint'].includes(typeof value)) return [];
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  return [tag === 'Object' ? 'reference' : tag];
}
