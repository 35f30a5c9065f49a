/** Counts the instances that the filters of a table select. */
import type { Cause } from '../../inventory/causes.ts';
import type { Chart } from '../../inventory/chart.ts';
import { hasCap } from '../../operations/inventory/totals.ts';
import { hasCause } from '../../operations/selection.ts';
import type { MachineTotal } from '../problems/source.ts';
import { kindOf, type Place, queryOf } from '../protocol/place.ts';
import type { Matches, RowPage } from '../protocol/views.ts';
import { type Call, PATIENTLY } from './call.ts';
import { obstaclesIn } from './obstacles.ts';
import { indexFilterOf } from './rows.ts';

/**
 * Counting stops here, as it does for finished entities, because a larger exact count is not worth
 * its cost.
 */
const MAX_COUNTED = 10_000;
const KEEP_MS = 5_000;

/** Takes the number from the causes that the overview shows. Null if none of them matches. */
function haltedWith({ trouble, halted }: MachineTotal, { status = 'halted', cause = '' }: Place) {
  const sumOf = (causes: readonly Cause[]) => causes.reduce((sum, { count }) => sum + count, 0);
  const all = status === 'halted' ? (trouble?.causes ?? []) : [];
  const count = sumOf(all.filter(({ text }) => hasCause(text, cause)));
  return count > 0 ? { count, isAtLeast: sumOf(all) < halted } : null;
}

/** Null if the number is not known. Never rejects. */
export async function matchesOf(
  call: Call,
  total: MachineTotal,
  chart: Chart,
  page: RowPage,
): Promise<Matches | null> {
  const { world, place } = call;
  if (!place.after && page.next === null)
    return { count: page.rows.length, isAtLeast: page.isPartial ?? false };
  const { machine, sort: _sort, descending: _descending, after: _after, ...filters } = place;
  const names = Object.keys(filters).join();
  const ofCause = /^(status,cause|cause,status|cause)$/.test(names) && haltedWith(total, filters);
  if (ofCause) return ofCause;
  // The store cannot count these lists: a custom sort omits entities without a value, and causes
  // and scans are applied outside the store.
  if (!page.sort.startsWith('@') || filters.cause || page.scan) return null;
  if (filters.status === 'blocked') {
    const { blocked, isPartial: isAtLeast } = await obstaclesIn(call);
    const { length: count } = blocked.filter((each) => each.machine === machine);
    return names === 'status' ? { count, isAtLeast } : null;
  }
  const age = total.countedAt !== undefined && { countedAt: total.countedAt };
  if (total.total !== null && names === '') {
    return { count: total.total, isAtLeast: hasCap(total), ...age };
  }
  const state = names === 'state' ? total.states[filters.state ?? ''] : undefined;
  if (total.total !== null && state) {
    return { count: state.count, isAtLeast: !!state.isCapped, ...age };
  }
  const kind = kindOf(machine);
  if (kind === undefined) return null;
  const count = async () => {
    const { searches, filter } = indexFilterOf(call, chart, place);
    const handle = await world.handleOf(kind);
    const bounded = { ...filter, internal: { ...filter.internal, countUpTo: MAX_COUNTED } };
    const counts = searches.map((where) => handle.count({ ...bounded, where }, PATIENTLY));
    return (await Promise.all(counts)).reduce((sum, each) => sum + each, 0);
  };
  const known = await world
    .matches(`${queryOf({ machine, ...filters })}`)
    .get(count, () => KEEP_MS);
  if (known === undefined) return null;
  return {
    count: Math.min(known.value, MAX_COUNTED),
    isAtLeast: known.value >= MAX_COUNTED,
    ...(known.isLate && { countedAt: known.at }),
  };
}
