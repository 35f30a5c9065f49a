/** Marks the states that have halted or blocked entities, so that they do not look healthy. */
import { silentIn } from '../../operations/inventory/totals.ts';
import type { FoundObstacle } from '../problems/obstacles.ts';
import type { MachineSummary, StateTotal } from '../protocol/views.ts';
import type { Call } from './call.ts';

export async function obstaclesIn({ scene, blockers }: Call): Promise<readonly FoundObstacle[]> {
  // Skip the search while a node does not answer, because each level of parents would delay the
  // poll by one timeout.
  return silentIn(scene.counts.nodes).length > 0 ? [] : blockers.obstacles(scene.halted);
}

/** A parallel region is not marked if it has finished, or waits for something else. */
export function withObstacles(
  summary: MachineSummary,
  found: readonly FoundObstacle[],
): MachineSummary {
  const own = found.filter(({ machine }) => machine === summary.machine);
  const isIn = ({ path }: StateTotal, { state, within }: FoundObstacle) => {
    const outer = summary.states.find(({ id }) => id === within);
    return state.split(', ').includes(path) && (!outer || `${path}.`.startsWith(`${outer.path}.`));
  };
  const states = summary.states.map((each) => {
    // A final state is marked only if it is the entity's whole state. An entity can halt after its
    // last transition, and would otherwise be marked nowhere.
    const mayWait = ({ state }: FoundObstacle) => !each.isFinal || state === each.path;
    const here = own.filter((one) => isIn(each, one) && mayWait(one));
    const worst = here.find(({ obstacle }) => obstacle === 'halted') ?? here[0];
    return worst && each.count > 0 ? { ...each, obstacle: worst.obstacle } : each;
  });
  return { ...summary, states };
}
