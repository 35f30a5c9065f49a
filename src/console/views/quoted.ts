/** Hides the secret values of an entity where an error that the console shows quotes them. */

import { EntityError } from '../../errors/durable.ts';
import { fieldsOf } from '../../fields.ts';
import type { Handle } from '../../operations/handles.ts';
import { secretsOfActor, withoutQuotedIn, withQuotable } from '../../redaction/quoted-secrets.ts';
import { withoutQuoted } from '../../redaction/redaction.ts';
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

/**
 * Awaits an action on an entity. If the entity's machine has thrown, it attaches the entity's
 * secrets to the error, so that `failureOf` can hide them.
 */
export function notingSecrets<T>(
  call: Call,
  key: string | undefined,
  action: Promise<T>,
): Promise<T> {
  return action.catch(async (error: unknown) => {
    const isOfMachine = error instanceof EntityError && ['threw', 'halted'].includes(error.reason);
    if (key === undefined || !isOfMachine) throw error;
    const { handle } = await kindIn(call);
    if (error.reason === 'halted') error.cause = await redactedHaltOf(handle, key);
    throw withQuotable(error, await secretsOf(call, handle, key));
  });
}

/** Only a list has the error without the secrets of an invocation's input. */
async function redactedHaltOf(handle: Handle, key: string): Promise<unknown> {
  const filter = { status: 'halted' as const, limit: 1, internal: { keys: [key] } };
  const [item] = await handle.list(filter, PATIENTLY);
  const { redactedHalted, halted } = fieldsOf(item);
  return redactedHalted ?? halted;
}

/**
 * Like `history`, but also hides the secrets that errors quote. History entries contain no context,
 * so the secrets are taken from the entity's current one, which is read only if the page contains
 * an error.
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
