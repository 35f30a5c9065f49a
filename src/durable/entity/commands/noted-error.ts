import { shortened } from '../../../errors/short-text.ts';
import { redactedText } from '../../../redaction/redacted-text.ts';
import { isSecretName } from '../../../redaction/redaction.ts';
import type { EntityHost } from '../host/entity-host.ts';

/**
 * The maximum length of an error message in a note of the history. It is short, because one write
 * may contain many notes.
 */
const MAX_ERROR_LENGTH = 500;

/**
 * Redacts and shortens an error message for a note: the history's record of a halt or of an
 * operator's command.
 */
export function notedError(error: string, { inventory }: Pick<EntityHost, 'inventory'>): string {
  return shortened(redactedText(error, inventory?.isSecret ?? isSecretName), MAX_ERROR_LENGTH);
}
