import { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { Foreign } from '../../wire/payload/foreign.ts';

/** Stores a reference to an entity as just its kind and key, which any node can resolve. */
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
