import type { InstanceView } from '../../inventory/view.ts';
import { HIDDEN, shown } from '../../redaction/redaction.ts';
import type { RecordForm } from '../executor/record-form.ts';
import type { Envelope } from '../record/envelope.ts';
import { isLost } from '../record/kept-outputs.ts';

/**
 * Lists the step outputs that were saved when the entity halted, with secrets redacted as in the
 * context. `version` is the current version of the machine.
 */
export function keptOutputsIn(
  envelope: Pick<Envelope, 'outputs'> | undefined,
  version: number,
  form: RecordForm,
  isSecret: (name: string) => boolean,
  secrets: readonly string[],
): Pick<InstanceView, 'keptOutputs'> {
  const keptOutputs = envelope?.outputs?.map((kept) => ({
    id: kept.path,
    key: kept.key,
    attempt: kept.attempt,
    isOutdated: kept.version !== version,
    ...(isLost(kept) && { isLost: true }),
    // Hide the whole output if the step's name looks like a secret. A sequence would store the
    // output under that name in its context, where it would be redacted too.
    output: isSecret(kept.name) ? HIDDEN : shown(form.outside.read(kept.output), isSecret, secrets),
  }));
  return keptOutputs ? { keptOutputs } : {};
}
