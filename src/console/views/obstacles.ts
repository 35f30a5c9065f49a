/** Marks the states that have halted or blocked entities, so that they do not look healthy. */
import type { Cause } from '../../inventory/causes.ts';
import type { Chart } from '../../inventory/chart.ts';
import { silentIn } from '../../operations/inventory/totals.ts';
import { NO_OBSTACLES, type Obstacles, type Occupied } from '../problems/obstacles.ts';
import { titleOf } from '../problems/sentences.ts';
import type { MachineTotal } from '../problems/source.ts';
import { kindOf } from '../protocol/place.ts';
import type { MachineSummary, Problem, StateTotal } from '../protocol/views.ts';
import type { Call } from './call.ts';

/** Bounds the entities that a poll reads. The most frequent causes come first. */
const MAX_SAMPLES = 20;

export async function obstaclesIn({ scene, blockers }: Call): Promise<Obstacles> {
  // Skip the search while a node does not answer, because each read would wait for its timeout.
  if (silentIn(scene.counts.nodes).length > 0)
    return { ...NO_OBSTACLES, isPartial: scene.halted.length > 0 };
  return blockers.obstacles(scene.halted);
}

/** Finds the causes of halts in `atMostOnce` calls by reading one entity of each, like `doctor`. */
export async function atMostOnceCauses(
  { scene, blockers }: Call,
  totals: readonly MachineTotal[],
): Promise<ReadonlySet<Cause>> {
  // Skip the reads that would wait for a silent node or a slow store.
  if (silentIn(scene.counts.nodes).length > 0) return new Set();
  const samples = totals
    .filter(({ countedAt }) => countedAt === undefined)
    .flatMap(({ machine, trouble }) => (trouble?.causes ?? []).map((cause) => ({ machine, cause })))
    .filter(({ cause }) => !cause.isUnreadable)
    .sort((a, b) => b.cause.count - a.cause.count)
    .slice(0, MAX_SAMPLES)
    .map(async ({ machine, cause }) => {
      const view = await blockers.viewOf(kindOf(machine) ?? '', cause.keys[0] ?? '');
      return view?.hasUnknownCall ? [cause] : [];
    });
  return new Set((await Promise.all(samples)).flat());
}

/** A parallel region is not marked if it has finished, or waits for something else. */
export function withObstacles(
  summary: MachineSummary,
  found: Obstacles,
  chart: Chart | undefined,
): MachineSummary {
  const isOwn = ({ machine }: Occupied) => machine === summary.machine;
  const [halted, blocked] = [found.halted.filter(isOwn), found.blocked.filter(isOwn)];
  const isInside = (path: string, id: string | undefined) => {
    const outer = summary.states.find((each) => each.id === id);
    return !outer || `${path}.`.startsWith(`${outer.path}.`);
  };
  const states = summary.states.map((each): StateTotal => {
    // A final state is marked only if it is the entity's whole state. An entity can halt after its
    // last transition, and would otherwise be marked nowhere.
    const isHere = ({ state, within }: Occupied) =>
      (each.isFinal ? [state] : state.split(', ')).includes(each.path) &&
      (within?.some((id) => isInside(each.path, id)) ?? true);
    if (each.count === 0) return each;
    if (halted.some(isHere)) return { ...each, obstacle: 'halted' };
    return blocked.some(isHere) ? { ...each, obstacle: 'blocked' } : each;
  });
  const matches = { count: blocked.length, isAtLeast: found.isPartial };
  // An incomplete search does not show that a kind which invokes something has no blocked entity.
  const mayWait =
    kindOf(summary.machine) && chart?.states.some(({ invokes }) => invokes.length > 0);
  const isShown = blocked.length > 0 || (found.isPartial && mayWait);
  return { ...summary, states, ...(isShown && { blocked: matches }) };
}

/** One problem for each of the machines that has blocked entities. */
export function blockedProblems(
  found: Obstacles,
  machines: readonly MachineTotal[],
): readonly Problem[] {
  return machines.flatMap(({ machine }) => {
    const { length: count } = found.blocked.filter((each) => each.machine === machine);
    if (count === 0) return [];
    const title = `${titleOf(machine)}: ${found.isPartial ? 'at least ' : ''}${count.toLocaleString('en')} blocked`;
    const detail = 'Each waits for a halted entity, and continues once that one does.';
    return { kind: 'blocked', title, detail, since: null, place: { machine, status: 'blocked' } };
  });
}
