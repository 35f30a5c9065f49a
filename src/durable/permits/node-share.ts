/**
 * Decides which waiting attempts can use a node's free slots under a limit's option `perNode`. A
 * lane is the set of waiting attempts with one group and one priority.
 */
import type { Lane } from '../machine/ticket-queue.ts';
import { GroupRates } from './group-rates.ts';
import { heldByGroup, lowest, type Rules } from './ledger-state.ts';
import type { Sight } from './stored-ledger.ts';

/** A number of permits for each group. It is 0 or negative if the group can get none. */
export type GroupRoom = (group: string) => number;

/**
 * Returns a function that says how many permits of a group the node `id` may hold under `perGroup`
 * and `groupRate`, including those that it already holds. Returns null if no node has either
 * option.
 */
export function groupCapsOf(
  id: number,
  own: readonly Rules[],
  { ledger, time }: Sight,
): GroupRoom | null {
  const all = [...ledger.members, { rules: own }];
  const rules = all.flatMap((member) => member.rules);
  if (!rules.some(({ perGroup, groupRate }) => perGroup ?? groupRate)) return null;
  const perGroup = lowest(rules, 'perGroup');
  const others = heldByGroup(ledger.members.filter((member) => member.id !== id));
  const rates = new GroupRates(ledger, all, time.earliest);
  return (group) => (rates.isFull(group) ? 0 : perGroup - (others.get(group) ?? 0));
}

/**
 * How many of the waiting attempts in `lanes` could start, up to `slots`. `roomOf` says how many
 * more permits a group can get, over all of its lanes.
 */
export function startableIn(lanes: Iterable<Lane>, slots: number, roomOf: GroupRoom): number {
  const taken = new Map<string, number>();
  let total = 0;
  for (const [group, , waiters] of lanes) {
    const before = taken.get(group) ?? 0;
    const count = Math.max(0, Math.min(waiters, roomOf(group) - before));
    taken.set(group, before + count);
    total += count;
    if (total >= slots) return slots;
  }
  return total;
}

/**
 * Divides `slots` among lanes that are in the order of the queue: by priority, and evenly within
 * one. `roomOf` says how many permits a group can still get. A lane without room takes no slot, but
 * keeps wanting one permit, so that the node is notified when the group has room again.
 */
export function withinSlots(
  lanes: readonly Lane[],
  slots: number,
  roomOf: GroupRoom,
): readonly Lane[] {
  const shares = lanes.map(([group, priority, count]) => {
    const most = Math.min(count, roomOf(group));
    return { group, priority, most, count: most > 0 ? 0 : 1 };
  });
  for (let left = slots; left > 0;) {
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
