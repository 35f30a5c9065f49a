/**
 * The rights of guests, the programs that connect to the cluster as clients without being members.
 * Every guest may read, and send to actors and entities.
 */
import type { DataPlaneHost } from '../../node/session/data-plane.ts';
import type { RefusalCheck } from '../association/system.ts';
import type { SystemAsks, SystemSends } from '../association/system-messages.ts';

type Names = ReadonlySet<unknown>;

/** Messages to the system actor of a node, and requests about entities. */
type Name = keyof SystemAsks | keyof SystemSends | 'retry' | 'forget' | 'manage';

function named(...names: readonly Name[]): Names {
  return new Set(names);
}

/** Messages to start, end, name or link actors and entities. */
const CHANGES = named(
  ...(['spawn', 'stop', 'register', 'unregister', 'join', 'leave'] as const),
  ...(['link', 'linked', 'unlink', 'unlinked', 'retry', 'forget', 'manage', 'drain'] as const),
);
/** Requests to give an actor of the receiving node a name, or to add it to a group. */
const NAMING = named('register', 'join');
/** Messages in which the sender announces the names and groups of its own actors. */
const NAMES = named('entries', 'entries.anew', 'entries.end');

export function guestRights({
  isGuest,
  guestsMayManage,
}: Pick<DataPlaneHost, 'isGuest' | 'guestsMayManage'>): RefusalCheck {
  return (name, from) => {
    // A name would be useless, because most nodes and other guests have no link to a guest.
    if (isGuest && NAMING.has(name))
      return 'the actors of a guest cannot register names or join groups';
    if (!from.isGuest) return null;
    if (NAMES.has(name)) return 'a guest cannot announce names';
    if (guestsMayManage || !CHANGES.has(name)) return null;
    return 'guests of this node may only read, send and ask: to allow more, start the node with guestsMayManage: true';
  };
}
