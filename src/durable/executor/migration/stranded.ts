/**
 * Finds stranded entities. After a migration, such an entity can leave its state only through a
 * delay or an invocation that will never start.
 */
import { isAfter } from '../../../xstate/ids.ts';
import type { StateNode } from '../../../xstate/machines.ts';
import type { EntityRecord } from '../../record/entity-record.ts';
import type { Incompatibility } from './incompatibilities.ts';

/**
 * Checks whether an entity that has no running work after its migration is stranded. `nodes` are
 * the active states of all its machines. `unstarted` is the finding that one of their delays or
 * invocations does not start. `hasMoved` is true if the migration has changed the entity's state.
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
  // Do not report an entity that was already idle in this state. It loses nothing if new work does
  // not start, such as a new delay that archives future orders.
  const children = Object.values(stored.root.children ?? {});
  const hadWork =
    stored.delays.length > 0 || children.some(({ snapshot }) => snapshot.status === 'active');
  const isAwaited = (type: string) =>
    type.startsWith('xstate.done.actor.') ? hadWork || hasMoved : hadWork && isAfter(type);
  if (!exits.some(isAwaited)) return null;
  const text = `will wait forever, since \`${unstarted.name}\` does not start and no event leaves the state`;
  return { ...unstarted, reason: 'stranded', ofOne: `it ${text}`, ofMany: text };
}
