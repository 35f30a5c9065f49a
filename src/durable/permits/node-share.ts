/** Decides for which waiting attempts a node requests permits, if `perNode` leaves it only some. */
import type { Lane } from '../machine/ticket-queue.ts';

/**
 * Divides `slots` among lanes that are in the order of the queue: by priority, and evenly within
 * one. `roomOf` says how many permits a group can still get. A lane without room takes no slot, but
 * keeps wanting one permit, so that the node is notified when the group has room again.
 */
export function withinSlots(
  lanes: readonly Lane[],
  slots: number,
  roomOf: (group: string) => number,
): readonly Lane[] {
  const shares = lanes.map(([group, priority, count]) => {
    const most = Math.min(count, roomOf(group));
    return { group, priority, most, count: most > 0 ? 0 : 1 };
  });
  for (let left = slots; left > 0; ) {
    const open = shares.filter(({ count, most }) => count < most);
    const round = open.filter(({ priority }) => priority === open[0]?.priority).slice(0, left);
    if (round.length === 0) break;
    for (const share of round) share.count += 1;
    left -= round.length;
  }
  return shares
    .filter(({ count }) => count > 0)
    .map(({ group, priority, count }) => [group, priority, count]);
}
