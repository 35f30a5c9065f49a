import { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';

/**
 * Wraps `foreign`, the codec's hooks for actor references, so that a reference to an entity is
 * stored as just its kind and key. Any node can rebuild the reference from those, with `refTo`.
 */
export function storedReferences(
  foreign: Foreign,
  refTo: (kind: string, key: string) => EntityRef,
): Foreign {
  return {
    toParts: (value) =>
      value instanceof EntityRef ? [value.kind, value.key] : foreign.toParts(value),
    fromParts: (parts) => {
      const [kind, key, ...rest] = parts;
      const isEntity = typeof kind === 'string' && typeof key === 'string' && rest.length === 0;
      return isEntity ? refTo(kind, key) : foreign.fromParts(parts);
    },
  };
}
