/** Builds the notes of halts and of an operator's commands, for the history. */
import { shortened } from '../../../errors/short-text.ts';
import { redactedText } from '../../../inventory/redacted-text.ts';
import { isSecretName } from '../../../inventory/redaction.ts';
import type { StoredNote } from '../../record/notes.ts';
import type { EntityHost } from '../host/entity-host.ts';
import type { Entry } from '../requests/queue.ts';

/** An error in a note is shortened to this length, since each write may hold many notes. */
const MAX_ERROR_LENGTH = 500;

type Host = Pick<EntityHost, 'clock' | 'inventory'>;

export function haltNote(error: string, host: Host): StoredNote {
  return { type: 'halted', at: host.clock.wallNow(), error: noted(error, host) };
}

/**
 * The note of a `retry` command, unless a write has stored it already. A repair gets none, because
 * it is an entry of the history.
 */
export function commandNotes({ request, isNoted }: Entry, host: Host): readonly StoredNote[] {
  if (request.type !== 'retry' || request.repair || isNoted) return [];
  const { intervention: given, by = null } = request;
  const at = host.clock.wallNow();
  if (given === undefined || 'event' in given) return [{ type: 'retried', at, by }];
  const error = 'error' in given && { error: noted(given.error, host) };
  return [{ type: 'resolved', at, by, step: given.step, ...error }];
}

function noted(error: string, { inventory }: Host): string {
  return shortened(redactedText(error, inventory?.isSecret ?? isSecretName), MAX_ERROR_LENGTH);
}
