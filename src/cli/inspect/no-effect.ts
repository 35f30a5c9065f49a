/**
 * Detects that a command has had no effect, and explains why. Such a command prints a warning, and
 * exits with 0.
 */
import { existsSync } from 'node:fs';
import type { EntityRef } from '../../actors/refs/entity-ref.ts';
import type { EntityError } from '../../errors/durable.ts';
import { thrownText } from '../../errors/short-text.ts';
import { preview } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { covers } from '../../xstate/machines.ts';
import type { Call } from '../call/call.ts';
import { NoEffectError } from '../terminal/failures.ts';
import { findViews } from './show.ts';

/**
 * A short timeout for reads that serve only to produce a warning, so that they do not delay the
 * command for long.
 */
const GLANCE = { timeoutMs: 2_000 };

/**
 * Quickly checks whether an entity exists and is active. Resolves to null if the read fails, since
 * the command's own request will report the cause.
 */
export function glance(ref: EntityRef): Promise<'missing' | 'finished' | 'active' | null> {
  return ref.snapshot(GLANCE).then(
    (state) => {
      if (state === undefined) return 'missing';
      return fieldsOf(state).status === 'done' ? 'finished' : 'active';
    },
    () => null,
  );
}

export function missingEntity(id: string): NoEffectError {
  const hint = /[*?]/.test(id)
    ? 'Keys do not support wildcards. Pass the kind and a filter, such as: orders --halted'
    : 'Run `chartmesh ls entities` to list the keys.';
  return new NoEffectError(`there is no entity ${JSON.stringify(id)}`, hint);
}

export function finishedEntity(id: string): NoEffectError {
  return new NoEffectError(`${id} has finished, and takes no events`, 'Use another key.');
}

export function droppedBy(call: Call, { reason, cause, entity }: EntityError): NoEffectError {
  if (reason === 'finished') return finishedEntity(entity);
  return notTaken(call, `${entity} has dropped the event`, cause && thrownText(cause));
}

function notTaken({ second, target }: Call, message: string, cause?: unknown): NoEffectError {
  const hint = existsSync(second)
    ? `To send the content of the file, write '@${second}'.`
    : `Run \`chartmesh show\` to see the events that ${target} waits for.`;
  return new NoEffectError(message, hint, typeof cause === 'string' ? cause : undefined);
}

/**
 * Returns a warning if the actor's current state has no transition for the event. Call it before
 * sending, because an actor drops such an event silently.
 */
export async function untakenByActor(call: Call): Promise<NoEffectError | null> {
  const { type } = fieldsOf(call.event);
  const reader = new InventoryReader(call.guest);
  const [view] = await findViews({ ...call, options: GLANCE }, reader).catch(() => []);
  if (!view || typeof type !== 'string' || view.events.some((each) => covers(each, type)))
    return null;
  return notTaken(
    call,
    `${call.target} takes no event ${preview(type)} in the state ${view.state}`,
  );
}
