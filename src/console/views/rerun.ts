/** Finds out whether a retry can help a stale debounced key, or a failed job of such a key. */
import { shortened } from '../../errors/short-text.ts';
import { fieldsOf } from '../../fields.ts';
import { FAILED_STATE, STALE_STATE } from '../../inventory/failed-jobs.ts';
import { rerunRefusal } from '../../operations/stale-keys.ts';
import type { FoundView } from '../problems/source.ts';
import { isDebounced, kindOf } from '../protocol/place.ts';
import type { Rerun } from '../protocol/views.ts';
import type { Call } from './call.ts';
import { QUICKLY } from './world.ts';

/** Undefined for any other entity. It wakes the key, because only the key can decide. */
export async function rerunOf({ world, user }: Call, view: FoundView): Promise<Rerun | undefined> {
  const isKey = STALE_STATE in view.states;
  if (!isKey && !(FAILED_STATE in view.states)) return undefined;
  const id = isKey ? `${kindOf(view.machine)}/${view.key}` : (view.parent ?? '');
  const slash = id.indexOf('/');
  const [kind, key] = [id.slice(0, slash), id.slice(slash + 1)];
  if (!isDebounced(`entity:${kind}`)) return undefined;
  const job = isKey ? undefined : view.key;
  const refusal =
    user.may.includes('retry') &&
    (await rerunRefusal(await world.handleOf(kind), key, job, QUICKLY));
  const error = isKey && shortened(world.hide(String(fieldsOf(view.context).error)));
  return { ...(error && { error }), ...(refusal && { refusal }) };
}
