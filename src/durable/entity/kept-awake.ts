/**
 * Marks an entity, in the column `fields`, if its key has ever been in `keepAwake`. Removing a key
 * from that option does not stop the entity. The mark lets nodes and `check` report such entities.
 */
import type { Envelope } from '../record/envelope.ts';
import type { Fields } from '../store/search.ts';
import type { EntityKind } from './kind.ts';
import { NO_ROW } from './sorted-fields.ts';

/**
 * The name of the entry in `fields` that marks such an entity. No index can have this name. If an
 * earlier release of chartmesh writes the entity, it drops the mark.
 */
const MARK = '*keepAwake';

type Kind = Pick<EntityKind, 'keepAwake'>;

export function wasKeptAwake(fields: Fields | undefined): boolean {
  return fields?.[MARK] !== undefined;
}

/** Adds the mark to the fields of a write, if the key is in `keepAwake` or was before. */
export function withKeptAwake(
  kind: Kind,
  key: string,
  old: Fields | undefined,
  next: Fields | undefined,
) {
  return kind.keepAwake.has(key) || wasKeptAwake(old) ? { ...next, [MARK]: NO_ROW } : next;
}

/**
 * Whether the key was removed from `keepAwake` although the entity still has delays or running
 * work.
 */
export function isLeftRunning(
  kind: Kind,
  key: string,
  fields: Fields | undefined,
  { due, isOver }: Pick<Envelope, 'due' | 'isOver'>,
): boolean {
  return wasKeptAwake(fields) && !kind.keepAwake.has(key) && due !== null && !isOver;
}
