/** Finds the states that have halted or blocked entities, so that they do not look healthy. */
import { silentIn } from '../../operations/inventory/totals.ts';
import { linkTo } from '../access/user.ts';
import type { MachineSummary, Obstacle } from '../protocol/views.ts';
import type { Call } from './call.ts';

/** No store counts blocked entities, so the parents of so many halted ones of a kind are read. */
const MAX_FOLLOWED = 10;
const MAX_ANCESTORS = 4;

interface Found {
  readonly machine: string;
  /** The paths of the active leaf states, joined by commas. */
  readonly state: string;
  readonly obstacle: Obstacle;
}

/** Never rejects: a read that fails leaves its states unmarked. */
export async function obstaclesIn(call: Call): Promise<readonly Found[]> {
  const { scene, blockers } = call;
  // A node that does not answer would delay each poll by one timeout for each level.
  if (silentIn(scene.counts.nodes).length > 0) return [];
  const kinds = scene.counts.machines.filter(({ halted }) => halted > 0);
  const found = kinds.map(async ({ machine }): Promise<readonly Found[]> => {
    const rows = await blockers.haltedOf(machine).catch(() => []);
    const kind = machine.slice('entity:'.length);
    const above = rows.slice(0, MAX_FOLLOWED).map(({ key }) => blockedAbove(call, kind, key));
    return [
      ...rows.map(({ state }): Found => ({ machine, state, obstacle: 'halted' })),
      ...(await Promise.all(above)).flat(),
    ];
  });
  return (await Promise.all(found)).flat();
}

/** The ancestors that still wait for a halted entity. A hidden kind ends the search. */
async function blockedAbove({ blockers, user }: Call, kind: string, key: string) {
  const found: Found[] = [];
  let view = await blockers.viewOf(kind, key);
  while (view?.parent && found.length < MAX_ANCESTORS) {
    const link = linkTo(user, view.parent);
    if (link.kind === null || !(await blockers.of(user, link.kind, link.key))) break;
    view = await blockers.viewOf(link.kind, link.key);
    if (view)
      found.push({ machine: `entity:${link.kind}`, state: view.state, obstacle: 'blocked' });
  }
  return found;
}

export function withObstacles(summary: MachineSummary, found: readonly Found[]): MachineSummary {
  const own = found.filter(({ machine }) => machine === summary.machine);
  const states = summary.states.map((each) => {
    const here = own.filter(({ state }) => state.split(', ').includes(each.path));
    const worst = here.find(({ obstacle }) => obstacle === 'halted') ?? here[0];
    return worst && each.count > 0 ? { ...each, obstacle: worst.obstacle } : each;
  });
  return { ...summary, states };
}
