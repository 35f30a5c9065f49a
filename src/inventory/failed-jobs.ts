/** How the commands and the console recognise a sequence that has ended as `failed`. */
import { fieldsOf } from '../fields.ts';
import { secretsOfActor } from '../redaction/quoted-secrets.ts';
import { redactedText } from '../redaction/redacted-text.ts';
import { type IsSecret, withoutQuoted } from '../redaction/redaction.ts';

/** The id of the final state of a failed sequence. */
export const FAILED_STATE = 'sequence.failed';
/** The id of the state of a debounced key whose latest input has not run successfully. */
export const STALE_STATE = 'debounce.stale';

/**
 * The step and the error of a failed job, from its snapshot or its stored root. Undefined for any
 * other entity. Without `isSecret`, nothing is hidden.
 */
export function failureIn(snapshot: unknown, isSecret: IsSecret | null): string | undefined {
  const { outcome, step, error } = fieldsOf(fieldsOf(snapshot).output);
  if (outcome !== 'failed' || typeof step !== 'string' || typeof error !== 'string') return;
  if (!isSecret) return `${step}: ${error}`;
  return `${step}: ${redactedText(withoutQuoted(error, secretsOfActor(snapshot, isSecret)), isSecret)}`;
}
