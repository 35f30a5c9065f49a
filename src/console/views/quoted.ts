/** Hides the secret values of an entity where an error that the console shows quotes them. */

import { EntityError } from '../../errors/durable.ts';
import { secretsOfActor, withoutQuotedIn, withQuotable } from '../../inventory/quoted-secrets.ts';
import { withoutQuoted } from '../../inventory/redaction.ts';
import type { Handle } from '../../operations/handles.ts';
import type { Timeline } from '../protocol/views.ts';
import { type Call, entityIn, kindIn, PATIENTLY } from './call.ts';
import { history } from './timeline.ts';

/** The secret values in the entity's present context. Rejects while they cannot be read. */
export async function secretsOf(
  { world }: Call,
  handle: Handle,
  key: string,
): Promise<readonly string[]> {
  // An unreadable entity has no snapshot, and its errors are needed for the repair.
  const snapshot = await handle
    .get(key)
    .snapshot(PATIENTLY)
    .catch((error) => (error?.reason === 'unreadable' ? undefined : Promise.reject(error)));
  return secretsOfActor(snapshot, world.isSecret);
}

/** Runs an action on an entity, whose machine may throw. `failureOf` then hides the secrets. */
export function notingSecrets<T>(
  call: Call,
  key: string | undefined,
  action: Promise<T>,
): Promise<T> {
  return action.catch(async (error: unknown) => {
    const isOfMachine = error instanceof EntityError && ['threw', 'halted'].includes(error.reason);
    if (key === undefined || !isOfMachine) throw error;
    throw withQuotable(error, await secretsOf(call, (await kindIn(call)).handle, key));
  });
}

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
  const secrets = await secretsOf(call, handle, key);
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
