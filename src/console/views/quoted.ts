/** Hides the secret values of an entity where the errors of its timeline quote them. */
import { secretsOfActor, withoutQuotedIn } from '../../inventory/quoted-secrets.ts';
import { withoutQuoted } from '../../inventory/redaction.ts';
import type { Timeline } from '../protocol/views.ts';
import { type Call, entityIn, PATIENTLY } from './call.ts';
import { history } from './timeline.ts';

/**
 * Like `history`. An entry has no context, so this reads the entity's present one, unless the page
 * has no error.
 */
export async function unquotedHistory(call: Call): Promise<Timeline> {
  const timeline = await history(call);
  const hasError = timeline.transitions.some(
    ({ isFailure, notes }) => isFailure || notes.some(({ error }) => error !== null),
  );
  if (!hasError) return timeline;
  const { handle, key } = await entityIn(call);
  // An unreadable entity has no snapshot, and its timeline is needed for the repair.
  const snapshot = await handle
    .get(key)
    .snapshot(PATIENTLY)
    .catch((error) => (error?.reason === 'unreadable' ? undefined : Promise.reject(error)));
  const secrets = secretsOfActor(snapshot, call.world.isSecret);
  const transitions = timeline.transitions.map((each) => ({
    ...each,
    ...(each.isFailure && 'data' in each && { data: withoutQuotedIn(each.data, secrets) }),
    notes: each.notes.map((note) => ({
      ...note,
      error: note.error && withoutQuoted(note.error, secrets),
    })),
  }));
  return { ...timeline, transitions };
}
