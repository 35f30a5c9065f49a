import { HIDDEN, shown } from '../../inventory/redaction.ts';
import type { InstanceView } from '../../inventory/view.ts';
import type { RecordForm } from '../executor/record-form.ts';
import type { Envelope } from '../record/envelope.ts';

/** The outputs that a halt has kept, redacted like the context. `version` is the machine's. */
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
    // A sequence stores an output under the name of its step, where that name would hide it.
    output: isSecret(kept.name) ? HIDDEN : shown(form.outside.read(kept.output), isSecret, secrets),
  }));
  return keptOutputs ? { keptOutputs } : {};
}
