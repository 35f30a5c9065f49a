/** Finds entities that can only be moved by a delay or an invocation that will never start. */
import { isAfter } from '../../../xstate/ids.ts';
import type { StateNode } from '../../../xstate/machines.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import type { Incompatibility } from './incompatibilities.ts';

/**
 * Takes an entity that has no running work after its migration. `nodes` are the active states of
 * all its machines, and `unstarted` is its `not_started` finding. `hasMoved` is true if the
 * migration has changed its state.
 */
export function stranded(
  stored: EntityRecord,
  nodes: readonly StateNode[],
  unstarted: Incompatibility,
  hasMoved: boolean,
): Incompatibility | null {
  const exits = nodes
    .flatMap(({ transitions }) => [...transitions.values()].flat())
    .filter(({ target }) => target?.length)
    .map(({ eventType }) => eventType);
  if (exits.some((type) => !type.startsWith('xstate.'))) return null;
  // New work takes nothing from an entity that was at rest, as when later orders get archived.
  const children = Object.values(stored.root.children ?? {});
  const hadWork =
    stored.delays.length > 0 || children.some(({ snapshot }) => snapshot.status === 'active');
  const isAwaited = (type: string) =>
    type.startsWith('xstate.done.actor.') ? hadWork || hasMoved : hadWork && isAfter(type);
  if (!exits.some(isAwaited)) return null;
  const text = `will wait forever, since \`${unstarted.name}\` does not start and no event leaves the state`;
  return { ...unstarted, reason: 'stranded', ofOne: `it ${text}`, ofMany: text };
}
