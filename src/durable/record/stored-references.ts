import { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { Foreign } from '../../codec/foreign.ts';

/**
 * Extends `foreign`, the hooks with which the codec encodes and decodes actor references. A
 * reference to an entity is stored as just its kind and key, from which `refTo` can rebuild it on
 * any node. Other references are left to `foreign`.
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
