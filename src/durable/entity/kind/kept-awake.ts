/**
 * The option `keepAwake` lists the keys of entities that start by themselves and stay loaded.
 * Removing a key from it does not stop the entity, whose delays keep firing. So each such entity
 * gets a permanent mark in its column `fields`, which lets nodes and `check` warn that it was left
 * running.
 */
import type { Envelope } from '../../record/envelope.ts';
import type { Fields } from '../../store/search.ts';
import type { EntityKind } from './kind.ts';
import { NO_ROW } from './sorted-fields.ts';

/**
 * The entry in the column `fields` that marks an entity whose key is or was in `keepAwake`. It
 * cannot collide with an indexed field, since none may have this name. The mark can be missing in a
 * row that an earlier release of chartmesh has written.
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
 * Whether the entity still has delays or running work, although its key has been removed from the
 * option `keepAwake`.
 */
export function isLeftRunning(
  kind: Kind,
  key: string,
  fields: Fields | undefined,
  { due, isOver }: Pick<Envelope, 'due' | 'isOver'>,
): boolean {
  return wasKeptAwake(fields) && !kind.keepAwake.has(key) && due !== null && !isOver;
}
