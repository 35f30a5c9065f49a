/**
 * The bounded traversal of users' values: arrays, sets, maps and the fields of objects. A caller
 * decides which values are containers, and what becomes of all others.
 */
import { isHuge } from './huge-array.ts';
import { isMap, isSet } from './realm.ts';

/** The reason why a walk does not enter a container. */
export type WalkLimit = 'cycle' | 'depth' | 'size';

/** `key` is the name of a field, the key in a map, or the position in an array or a set. */
export type Visit = (part: unknown, key: unknown) => unknown;

export interface WalkOptions {
  /** The number of nested containers that the walk enters. */
  readonly maxDepth: number;
  /** The walk enters no container once it has visited this many values. */
  readonly maxValues: number;
  /** Returns the replacement for a container that the walk does not enter. */
  cut(container: object, limit: WalkLimit): unknown;
  /** Returns the original of a container whose parts are all unchanged, and no copy. */
  readonly keepsUnchanged?: boolean;
  /** Visits the keys of maps, too, each with `undefined` as its own key. */
  readonly visitsMapKeys?: boolean;
  /** Copies the fields whose keys are symbols, too, without visiting them. */
  readonly keepsSymbolKeys?: boolean;
  /** Skips cycle detection. The walk then follows a cycle until `maxDepth` cuts it. */
  readonly followsCycles?: boolean;
}

const PLAIN_FIELD = { enumerable: true, writable: true, configurable: true };

/** One traversal. After `visit` or `cut` has thrown, the walk must not be used again. */
export class Walk {
  /** A caller may subtract more for a large value, such as a long string. */
  valuesLeft: number;
  readonly #options: WalkOptions;
  readonly #ancestors: object[] = [];

  constructor(options: WalkOptions) {
    this.#options = options;
    this.valuesLeft = options.maxValues;
  }

  /** The limit that keeps the walk out of this container, or null. */
  limitAt(container: object): WalkLimit | null {
    if (this.valuesLeft <= 0) return 'size';
    if (this.#ancestors.length >= this.#options.maxDepth) return 'depth';
    return !this.#options.followsCycles && this.#ancestors.includes(container) ? 'cycle' : null;
  }

  /**
   * Returns a copy of the container in which `visit` has replaced each part. `contents` is copied
   * in place of the container, for a caller that wants only some parts or another type.
   */
  into(container: object, visit: Visit, contents: object = container): unknown {
    const limit = this.limitAt(container);
    if (limit !== null) return this.#options.cut(container, limit);
    this.#ancestors.push(container);
    const copy = this.#copy(contents, visit);
    this.#ancestors.pop();
    return copy;
  }

  #copy(contents: object, visit: Visit): object {
    let isChanged = !this.#options.keepsUnchanged;
    const replace: Visit = (part, key) => {
      this.valuesLeft -= 1;
      const replaced = visit(part, key);
      isChanged ||= !Object.is(replaced, part);
      return replaced;
    };
    if (Array.isArray(contents)) {
      const parts = isHuge(contents)
        ? Object.assign(new Array(contents.length), replacedFields(contents, replace))
        : contents.map(replace);
      return isChanged ? parts : contents;
    }
    if (isSet(contents)) {
      const parts = Array.from(contents, replace);
      return isChanged ? new Set(parts) : contents;
    }
    if (isMap(contents)) {
      const entries = Array.from(contents, ([key, part]) => {
        const newKey = this.#options.visitsMapKeys ? replace(key, undefined) : key;
        return [newKey, replace(part, key)] as const;
      });
      return isChanged ? new Map(entries) : contents;
    }
    const copy = this.#options.keepsSymbolKeys
      ? replacedInCopy(contents, replace)
      : replacedFields(contents, replace);
    if (!isChanged) return contents;
    // A dictionary without a prototype must not gain entries such as `constructor`.
    return Object.getPrototypeOf(contents) === null ? Object.setPrototypeOf(copy, null) : copy;
  }
}

function replacedFields(fields: object, replace: Visit): object {
  const copy: Record<string, unknown> = {};
  for (const name of Object.keys(fields)) {
    const value = replace(Reflect.get(fields, name), name);
    // An assignment to an inherited name could set the prototype, or fail if that is frozen.
    if (name in copy) Object.defineProperty(copy, name, { ...PLAIN_FIELD, value });
    else copy[name] = value;
  }
  return copy;
}

function replacedInCopy(fields: object, replace: Visit): object {
  const copy: Record<string, unknown> = { ...fields };
  for (const name of Object.keys(copy)) copy[name] = replace(copy[name], name);
  return copy;
}

export function isCollection(
  value: object,
): value is readonly unknown[] | ReadonlySet<unknown> | ReadonlyMap<unknown, unknown> {
  return Array.isArray(value) || isSet(value) || isMap(value);
}
