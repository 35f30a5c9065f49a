/**
 * Finds entities that are stored in a state which their machine lacks. The store marks them as
 * unreadable only when a node tries to load them, which may take days for an idle entity.
 */
import type { AskOptions } from '../../actors/association/association.ts';
import { isStored } from '../../inventory/machine-id.ts';
import { LONG_STATE } from '../../inventory/stored.ts';
import type { ClusterCounts, InventoryReader } from './reader.ts';
import { type MachineTotal, versionGroupsOf } from './totals.ts';

type Reader = Pick<InventoryReader, 'chart' | 'list' | 'find'>;

/** Bounds the states of one kind of which an entity is read. */
const MAX_SAMPLES = 20;

/** Adds `removedStates` to each kind. A failed read is ignored, since `uncounted` reports that. */
export function withRemovedStates(
  reader: Reader,
  { nodes, machines }: ClusterCounts,
  options: AskOptions,
): Promise<readonly MachineTotal[]> {
  const reported = nodes.flatMap((node) => node.machines ?? []);
  const all = machines.map(async (total) => {
    const { machine, states } = total;
    // During a rolling deploy, a state that one node lacks may be known to another.
    const isDeploying =
      versionGroupsOf(total).length > 1 ||
      reported.some((each) => each.machine === machine && each.chart !== total.chart);
    const chart = isStored(machine) && !isDeploying && (await reader.chart(total, options));
    if (!chart) return total;
    const samples = Object.keys(states)
      .filter((state) => state !== LONG_STATE && chart.states.every(({ id }) => id !== state))
      .slice(0, MAX_SAMPLES)
      .map((state) => sampleOf(reader, machine, state, options).catch(() => []));
    return { ...total, removedStates: (await Promise.all(samples)).flat() };
  });
  return Promise.all(all);
}

/** Reads one entity, because only its node knows whether a migration will move it. */
async function sampleOf(reader: Reader, machine: string, state: string, options: AskOptions) {
  const { rows } = await reader.list({ machine, state }, options);
  const row = rows.find(({ halted }) => halted === null) ?? rows[0];
  if (!row) return [];
  const [view] = await reader.find(row.key, { ...options, machines: [machine] });
  if (!view || view.halted === null) return [];
  // If the store has marked the entity as unreadable, it is reported already. A halted one keeps
  // its first error, so only its version shows that no migration will move it.
  const isUnreported =
    row.halted === null ? view.isUnreadable : !view.isUnreadable && view.oldVersion === undefined;
  return isUnreported ? [{ state, key: row.key }] : [];
}
