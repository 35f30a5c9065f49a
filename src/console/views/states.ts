/** The states of a machine, with their names and counts. */
import type { Chart } from '../../inventory/chart.ts';
import { leavesIn } from '../../inventory/finished-states.ts';
import { idsByPath } from '../../inventory/state-values.ts';
import { isAtLeast, isQueue } from '../../operations/inventory/totals.ts';
import { troubleIn } from '../problems/findings.ts';
import type { MachineTotal } from '../problems/source.ts';
import type { MachineSummary, StateTotal } from '../protocol/views.ts';
import { queueViewOf } from './queue.ts';

/** The path of a state, such as `paying.card`, by its id. */
export function pathsById(chart: Chart | undefined): ReadonlyMap<string, string> {
  return new Map([...(chart ? idsByPath(chart) : [])].map(([path, id]) => [id, path]));
}

/**
 * The path of a state, given its id. For a state that only an older version has, the id is the
 * machine's id followed by the stored path.
 */
export function pathOf(paths: ReadonlyMap<string, string>, id: string): string {
  return paths.get(id) ?? id.slice(id.indexOf('.') + 1);
}

/**
 * Summarizes a machine's states. If `chart` is undefined because no node has answered, only the
 * states with instances are included.
 */
export function summaryOf(counted: MachineTotal, chart: Chart | undefined): MachineSummary {
  // If the store has not answered, show no counts. The nodes count only the entities in memory,
  // which could be mistaken for the total.
  const total: MachineTotal = counted.total === null ? { ...counted, states: {} } : counted;
  const paths = pathsById(chart);
  const known = chart?.states.filter(({ type }) => type !== 'history') ?? [];
  const ids = new Set([...known.map(({ id }) => id), ...Object.keys(total.states)]);
  ids.delete(known[0]?.id ?? '');
  const states = [...ids].map((id): StateTotal => {
    const { type = 'atomic', parent = known[0]?.id } = known.find((each) => each.id === id) ?? {};
    const { count = 0, oldest = null, usualMs = null, declaredMs = null } = total.states[id] ?? {};
    return {
      id,
      path: pathOf(paths, id),
      isTop: parent === known[0]?.id,
      isLeaf: type === 'atomic' || type === 'final',
      isFinal: type === 'final',
      count,
      ...(total.states[id]?.isCapped && { isCapped: true }),
      oldest,
      stuck: troubleIn(total, id),
      isAtLeast: isAtLeast(total, id),
      usualMs,
      declaredMs,
    };
  });
  return {
    machine: total.machine,
    total: total.total,
    ...(total.isCounting && { isCounting: true }),
    ...(isQueue(total) && { isQueue: true }),
    halted: total.halted,
    states,
    ...(total.queue && { queue: queueViewOf(total.queue) }),
  };
}

const MAX_REGIONS = 2;

/** Shortens `a.x.open, a.y.done, a.z.open` to `a: x.open, z.open`. */
export function shortState(chart: Chart, position: string): string {
  const leaves = leavesIn(chart, position);
  if (leaves.length === 1) return position;
  const [first = [], ...others] = leaves.map(({ path }) => path.split('.'));
  const depth = first.findIndex((name, at) => others.some((names) => names[at] !== name));
  if (depth < 0) return position;
  const open = leaves.filter(({ state }) => state?.type !== 'final');
  const names = (open.length > 0 ? open : leaves).map(({ path }) =>
    path.split('.').slice(depth).join('.'),
  );
  const more = names.length > MAX_REGIONS ? ` +${names.length - MAX_REGIONS}` : '';
  const outer = depth > 0 ? `${first.slice(0, depth).join('.')}: ` : '';
  return outer + names.slice(0, MAX_REGIONS).join(', ') + more;
}

/**
 * Whether this is a sequence whose `cancel` can abort a step. It is recognized by the name of the
 * guard, which differs on nodes that ignore `abort`.
 */
export function isAbortable({ id, edges }: Chart): boolean {
  return (
    id === 'sequence' &&
    edges.some(({ event, guard }) => event === 'cancel' && guard === 'isAttempted')
  );
}
