/** Lists the entities of a kind that wait for a halted entity. */
import type { InstanceRow } from '../problems/source.ts';
import { kindOf, type Place } from '../protocol/place.ts';
import type { Call } from './call.ts';
import { obstaclesIn } from './obstacles.ts';

const AT_ONCE = 25;

/** An instance as a list returns it. */
export type Found = Pick<
  InstanceRow,
  'machine' | 'key' | 'node' | 'state' | 'since' | 'halted' | 'failure' | 'isQueued' | 'activity'
> &
  Partial<Pick<InstanceRow, 'due'>>;

/**
 * One page of the blocked entities that the last search has found, in the order of their keys. Each
 * is read again, since a bulk action must not reach an entity that has continued meanwhile.
 */
export async function listBlocked(call: Call, place: Place, limit: number) {
  const { machine = '', state, older = 0, since = 0, prefix = '', descending, after } = place;
  const { blocked, isPartial } = await obstaclesIn(call);
  const keys = blocked
    .flatMap((each) => (each.machine === machine && each.key.startsWith(prefix) ? each.key : []))
    .filter((key) => after === undefined || (descending ? key < after : key > after))
    .sort();
  if (descending) keys.reverse();
  const read = async (key: string) => {
    const view = await call.blockers.viewOf(kindOf(machine) ?? '', key);
    if (!view || (state && !(state in view.states))) return [];
    const isOldEnough = !older || call.scene.now - view.since >= Number(older);
    if (!isOldEnough || view.since < Number(since)) return [];
    return { machine, key, node: null, state: view.state, since: view.since, halted: view.halted };
  };
  const rows: Found[] = [];
  let last: string | null = null;
  while (keys.length > 0 && rows.length < limit) {
    const batch = keys.splice(0, Math.min(AT_ONCE, limit - rows.length));
    rows.push(...(await onlyBlocked(call, (await Promise.all(batch.map(read))).flat())));
    last = batch.at(-1) ?? null;
  }
  return { rows, next: keys.length > 0 ? last : null, isPartial };
}

export async function onlyBlocked({ blockers, user }: Call, rows: readonly Found[]) {
  const found = rows.map(({ machine, key }) => blockers.of(user, kindOf(machine) ?? '', key));
  const causes = await Promise.all(found);
  return rows.filter((_, at) => causes[at] !== null);
}
