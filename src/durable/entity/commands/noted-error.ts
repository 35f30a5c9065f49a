import { shortened } from '../../../errors/short-text.ts';
import { redactedText } from '../../../inventory/redacted-text.ts';
import { isSecretName } from '../../../inventory/redaction.ts';
import type { EntityHost } from '../host/entity-host.ts';

/** An error in a note is shortened to this length, since each write may hold many notes. */
const MAX_ERROR_LENGTH = 500;

/** The text of an error for the history's note of a halt or a command. */
export function notedError(error: string, { inventory }: Pick<EntityHost, 'inventory'>): string {
  return shortened(redactedText(error, inventory?.isSecret ?? isSecretName), MAX_ERROR_LENGTH);
}
