/**
 * Finds what has changed in a room's context. A machine may modify its context in place, so equal
 * references prove nothing, and every value is compared with a private copy.
 *
 * That copy comes from the decoder, so it has no cycles, and a bounded size and depth. The
 * comparison descends only where the copy does, so the same bounds hold for any context.
 */

import { fieldAt } from '../codec/field-at.ts';
import { isHuge } from '../codec/huge-array.ts';
import type { Patch } from '../codec/patch.ts';
import { isBytes, isDate, isMap, isSet } from '../codec/realm.ts';
import { isPlain } from '../fields.ts';
import { ROOM_PATCHES } from '../limits/rooms.ts';

type Fields = Readonly<Record<string, unknown>>;
type Items = readonly unknown[];
type Splice = [at: number, removed: number, added: Items];
type Change = readonly [name: string | number, patch: Patch];

/** One comparison. It limits its work, so that it is not slower than sending the whole context. */
export class ContextDiff {
  readonly #encode: (value: unknown) => Uint8Array;
  /** Once this is negative, each container is replaced, and thus finally the whole context. */
  #changesLeft: number;
  #searchStepsLeft: number;

  /** `weight` is the cost of sending the whole context, as a number of values. */
  constructor(encode: (value: unknown) => Uint8Array, weight: number) {
    this.#changesLeft = ROOM_PATCHES.fewChanges + weight / ROOM_PATCHES.valuesPerChange;
    this.#searchStepsLeft = weight / ROOM_PATCHES.valuesPerSearchStep;
    this.#encode = encode;
  }

  /**
   * Returns the patch from `copy` to `live`, or undefined if they are equal. The patch contains
   * objects of `live`, so it must be encoded before the machine runs again.
   *
   * @throws NotSerializableError
   */
  between(copy: unknown, live: unknown): Patch | undefined {
    if (Array.isArray(copy) && Array.isArray(live) && !isHuge(live))
      return this.#ofItems(copy, live);
    if (isPlain(copy) && isPlain(live)) return this.#ofFields(copy, live);
    return this.#isEqual(copy, live) ? undefined : [live];
  }

  #ofItems(copy: Items, live: Items): Patch | undefined {
    const splices: Splice[] = [];
    const changes: Change[] = [];
    let [from, at, searches] = [0, 0, 0];
    while (from < copy.length && at < live.length) {
      if (!this.#isEqual(copy[from], live[at])) {
        searches += 1;
        const splice = searches <= ROOM_PATCHES.maxSplices && this.#shiftAt(copy, from, live, at);
        if (splice) {
          splices.push(splice);
          from += splice[1];
          at += splice[2].length;
          continue;
        }
        changes.push([at, this.between(copy[from], live[at]) ?? [live[at]]]);
        if (--this.#changesLeft < 0) return [live];
        if (changes.length > Math.max(ROOM_PATCHES.fewChanges, live.length / 2)) return [live];
      }
      from += 1;
      at += 1;
    }
    if (from < copy.length || at < live.length)
      splices.push([at, copy.length - from, live.slice(at)]);
    return combined(splices, changes);
  }

  /** Looks for removed or inserted items. A poor match only makes the patch longer. */
  #shiftAt(copy: Items, from: number, live: Items, at: number): Splice | undefined {
    // One equal item is often a coincidence, as in a list of small numbers, so two must be equal.
    const meet = (old: number, next: number) =>
      old < copy.length &&
      next < live.length &&
      this.#isEqual(copy[old], live[next]) &&
      this.#isEqual(copy[old + 1], live[next + 1]);
    // Take only half of the remaining steps, so that one array cannot use up those of the others.
    const maxShift = Math.min(1 + this.#searchStepsLeft / 2, copy.length);
    for (let by = 1; by <= maxShift; by += 1) {
      this.#searchStepsLeft -= 1;
      if (meet(from + by, at + by)) return undefined;
      if (meet(from + by, at)) return [at, by, []];
      if (meet(from, at + by)) return [at, 0, live.slice(at, at + by)];
    }
    return undefined;
  }

  #ofFields(copy: Fields, live: Fields): Patch | undefined {
    const names = Object.keys(live);
    const splices = removalsBetween(Object.keys(copy), names);
    if (!splices) return [live];
    const changes: Change[] = [];
    const isTable = names.length > ROOM_PATCHES.fewChanges;
    for (const name of names) {
      const part = live[name];
      const isKnown = Object.hasOwn(copy, name);
      // Most rows of a table are unchanged, and this test is quicker than looking for a patch.
      if (isTable && isKnown && this.#isEqual(copy[name], part)) continue;
      const patch = isKnown ? this.between(copy[name], part) : ([part] as const);
      if (!patch) continue;
      if (--this.#changesLeft < 0) return [live];
      changes.push([name, patch]);
    }
    return combined(splices, changes);
  }

  /** Nearly all time is spent here, so the loops avoid a call for each equal primitive. */
  #isEqual(copy: unknown, live: unknown): boolean {
    if (typeof copy !== 'object' || copy === null) return copy === live || Object.is(copy, live);
    if (typeof live !== 'object' || live === null) return false;
    if (Array.isArray(copy)) {
      if (!Array.isArray(live) || copy.length !== live.length) return false;
      for (let at = 0; at < copy.length; at += 1) {
        if (copy[at] !== live[at] && !this.#isEqual(copy[at], live[at])) return false;
      }
      return true;
    }
    if (!isRecord(copy)) return this.#isEqualInstance(copy, live);
    if (!isRecord(live)) return false;
    const names = Object.keys(copy);
    let at = 0;
    for (const name in live) {
      if (name !== names[at]) return false;
      const old = fieldAt(copy, name);
      const part = fieldAt(live, name);
      if (old !== part && !this.#isEqual(old, part)) return false;
      at += 1;
    }
    return at === names.length;
  }

  #isEqualInstance(copy: object, live: object): boolean {
    if (isDate(copy)) return isDate(live) && Object.is(copy.getTime(), live.getTime());
    if (isMap(copy)) return isMap(live) && this.#isEqual([...copy], [...live]);
    if (isSet(copy)) return isSet(live) && this.#isEqual([...copy], [...live]);
    if (isBytes(copy)) {
      const isAlike = isBytes(live) && Buffer.isBuffer(copy) === Buffer.isBuffer(live);
      return isAlike && Buffer.compare(copy, live) === 0;
    }
    return Buffer.compare(this.#encode(copy), this.#encode(live)) === 0;
  }
}

/** A quicker `isPlain`, since reading a prototype takes as long as comparing a small object. */
function isRecord(value: object): value is Fields {
  return value.constructor === Object || isPlain(value);
}

/**
 * The splices that remove the fields which are gone. Undefined if there are too many, or if adding
 * the new fields afterwards would not give the order of `names`.
 */
function removalsBetween(before: readonly string[], names: readonly string[]) {
  const splices: Splice[] = [];
  if (before.every((name, at) => name === names[at])) return splices;
  const present = new Set(names);
  const kept: string[] = [];
  for (const name of before) {
    const last = splices.at(-1);
    if (present.has(name)) kept.push(name);
    else if (last?.[0] === kept.length) last[1] += 1;
    else splices.push([kept.length, 1, []]);
  }
  // An object sorts its integer keys, so only a real object can show the resulting order.
  const order = Object.keys(Object.fromEntries([...kept, ...names].map((name) => [name, 0])));
  const isInOrder = order.every((name, at) => name === names[at]);
  return isInOrder && splices.length <= ROOM_PATCHES.maxSplices ? splices : undefined;
}

function combined(splices: readonly Splice[], changes: readonly Change[]): Patch | undefined {
  if (splices.length + changes.length === 0) return undefined;
  return splices.reduceRight<Patch>((then, each) => [...each, then], Object.fromEntries(changes));
}
