/** Decides which nodes and groups (such as tenants) get the free permits of a `limit()`. */
import { PERMITS } from '../../limits/steps.ts';
import type { GroupRates } from './group-rates.ts';
import { heldByGroup, lowest, type Member, merged, rotate, sum } from './ledger-state.ts';

interface Allocation {
  readonly member: Member;
  readonly group: string;
}

/**
 * Distributes the free permits, but no more than `most`. The highest priority goes first. Within a
 * priority, the waiting groups (such as tenants) take turns, and within a group the nodes do.
 */
export function allocate(
  members: readonly Member[],
  rotation: ReadonlySet<string>,
  most: number,
  groupRates: Pick<GroupRates, 'take'>,
): readonly Allocation[] {
  const rules = members.flatMap((member) => member.rules);
  const held = heldByGroup(members);
  const perGroup = lowest(rules, 'perGroup');
  const free = Math.min(most, lowest(rules, 'concurrency') - sum([...held.values()]));
  // An active node rewrites the ledger regularly. Skip the nodes that have not done so lately,
  // since they may be dead. They would never take the permits allocated to them, and the other
  // nodes would wait in vain.
  const responsive = members.filter(({ silentMs }) => silentMs < PERMITS.unresponsiveMs);
  const priorities = responsive.flatMap(({ urgent = [] }) => urgent.map(([, each]) => each));
  const allocations: Allocation[] = [];
  for (const priority of [...new Set([...priorities, 0])].sort((a, b) => b - a)) {
    const takers = new Set(
      responsive.map((member) => ({ member, wants: wantsAt(member, priority) })),
    );
    const groups = new Set(rotation);
    // `rotate` moves a group that got a permit to the end of the set. A loop over a `Set` also
    // visits entries that are added while it runs, so the group comes up again after the others.
    for (const group of groups) {
      if (allocations.length >= free) return allocations;
      const count = held.get(group) ?? 0;
      const taker = [...takers].find(({ wants }) => (wants.get(group) ?? 0) > 0);
      if (taker === undefined || count >= perGroup || !groupRates.take(group)) continue;
      taker.wants.set(group, (taker.wants.get(group) ?? 0) - 1);
      held.set(group, count + 1);
      allocations.push({ member: taker.member, group });
      rotate(takers, taker);
      rotate(groups, group);
    }
  }
  return allocations;
}

/** The permits that a node wants with exactly this priority, by group. */
function wantsAt({ wants, urgent = [] }: Member, priority: number): Map<string, number> {
  if (priority === 0)
    return merged([...wants, ...urgent.map(([group, , n]) => [group, -n] as const)]);
  return new Map(urgent.filter(([, each]) => each === priority).map(([group, , n]) => [group, n]));
}
