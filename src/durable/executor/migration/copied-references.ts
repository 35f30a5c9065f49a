/**
 * Detects migrations that copy a reference. `structuredClone` and JSON turn a reference into plain
 * data that looks the same but cannot receive events.
 */
import { ActorRefBase } from '../../../actors/association/actor-ref-base.ts';
import { EntityRef } from '../../../actors/refs/entity-ref.ts';
import { Walk, type WalkOptions } from '../../../codec/walk.ts';
import { fieldsOf } from '../../../fields.ts';
import { ActorPlaceholder } from '../logic/placeholders.ts';

/**
 * Returns a function that checks whether a migration has cloned an actor reference into plain data,
 * which cannot receive events. `old` is the migration's input. Call `watchReferences` before the
 * migration runs, since the migration may mutate `old`.
 *
 * A clone of an entity reference is just an object with the entity's `kind` and `key`, which could
 * also be ordinary data. So such an object is reported only if the real reference occurs less often
 * in the migration's result than in `old`.
 */
export function watchReferences(old: unknown): (result: unknown) => boolean {
  const before = objectsIn(old);
  const references = [...before.keys()].filter(isReference);
  const addresses = references.filter((each) => each instanceof EntityRef);
  const own = references.filter((each) => !(each instanceof EntityRef));
  const fieldLists = [...new Set(own.map((each) => definedFields(each).join()))];
  return (result) => {
    if (references.length === 0) return false;
    const after = objectsIn(result);
    const lost = addresses.filter((each) => (after.get(each) ?? 0) < (before.get(each) ?? 0));
    const lostIds = new Set(lost.map(({ id }) => id));
    return [...after.keys()].some((each) => {
      if (before.has(each) || isReference(each)) return false;
      const { kind, key } = fieldsOf(each);
      if (typeof kind === 'string' && typeof key === 'string' && lostIds.has(`${kind}/${key}`))
        return true;
      return fieldLists.some((fieldList) => fieldList.split(',').every((name) => name in each));
    });
  };
}

function isReference(value: object): boolean {
  return value instanceof ActorPlaceholder || value instanceof ActorRefBase;
}

/**
 * The names of a reference's fields, by which a plain copy of that reference is recognised. Fields
 * that are undefined are left out, because a copy made through JSON lacks them.
 */
function definedFields(value: object): readonly string[] {
  return Object.entries(value).flatMap(([name, part]) => (part === undefined ? [] : [name]));
}

/**
 * Options to visit only the direct parts of one container. `objectsIn` descends by itself, so it
 * never exceeds `maxDepth`.
 */
const ONE_LEVEL: WalkOptions = {
  maxDepth: 1,
  maxValues: Number.POSITIVE_INFINITY,
  cut: (container) => container,
  keepsUnchanged: true,
  visitsMapKeys: true,
};

/** Counts how often the value contains each object, at any depth. */
function objectsIn(value: unknown): ReadonlyMap<object, number> {
  const all = new Map<object, number>();
  const count = (part: unknown): unknown => {
    if (typeof part === 'object' && part !== null) all.set(part, (all.get(part) ?? 0) + 1);
    return part;
  };
  count(value);
  const walk = new Walk(ONE_LEVEL);
  // Iterating a Map also visits keys added meanwhile, each only once, so cycles terminate.
  for (const each of all.keys()) {
    if (!isReference(each) && !ArrayBuffer.isView(each)) walk.into(each, count);
  }
  return all;
}
