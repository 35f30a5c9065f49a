/**
 * Finds the parts of a schema of zod 4 that may return a promise. It reads `_zod.def`, which zod
 * documents as the way for libraries to traverse a schema.
 */
import { fieldsOf } from '../../fields.ts';

/**
 * A getter in a shape may create new schemas without end. zod keeps those that the search has
 * created, and overflows its stack on a long chain of them.
 */
const MAX_DEPTH = 64;
const MAX_PARTS = 5_000;
/** The types whose content is unknown. Transforms and codecs have the field `transform` instead. */
const OPEN_TYPES: readonly unknown[] = ['custom', 'lazy', 'promise'];

/** The refinements, transforms and lazy parts of the schema, or the schema itself if in doubt. */
export function openPartsOf(schema: object): readonly object[] {
  const depths = new Map([[schema, 0]]);
  try {
    for (const [part, depth] of depths) {
      if (depth > MAX_DEPTH || depths.size > MAX_PARTS) return [schema];
      for (const child of childrenOf(part)) if (!depths.has(child)) depths.set(child, depth + 1);
    }
  } catch {
    // Only a getter of the application throws, and zod reports that when it parses.
    return [schema];
  }
  return [...depths.keys()].filter((part) => {
    const { type, check, transform } = definitionOf(part);
    return OPEN_TYPES.includes(type) || check === 'custom' || transform !== undefined;
  });
}

/** A transform of zod/mini lacks the methods that one of zod has. */
export function isMiniTransform(part: object): boolean {
  return definitionOf(part).type === 'transform' && !('catch' in part);
}

function definitionOf(part: object): Readonly<Record<string, unknown>> {
  return fieldsOf(fieldsOf(fieldsOf(part)._zod).def);
}

function childrenOf(part: object): readonly object[] {
  const definition = definitionOf(part);
  // Reading `defaultValue` would call the application's function for the default.
  const names = Object.keys(definition).filter((name) => name !== 'defaultValue');
  return [
    ...names.flatMap((name) => definition[name]),
    ...Object.values(fieldsOf(definition.shape)),
  ].filter((value): value is object => fieldsOf(value)._zod !== undefined);
}
