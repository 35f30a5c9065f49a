/** Makes the machine of an entity from its record. */
import { Execution, type ExecutionHost } from '../executor/execution.ts';
import { fitRecord } from '../executor/fit.ts';
import type { EntityRecord } from '../record/entity-record.ts';
import type { Envelope } from '../record/envelope.ts';
import type { EntityHost, EntityPlace } from './entity-host.ts';

/**
 * `envelope`: null for a new entity. `input` gives the input of a new entity.
 *
 * @throws UnreadableRecordError, and what `input` throws for a new entity
 */
export function launch(
  { kind, key }: EntityPlace,
  host: EntityHost,
  envelope: Envelope | null,
  input: () => unknown,
  given: Pick<ExecutionHost, 'wasHalted' | 'wake' | 'lent' | 'answered'>,
): Execution {
  const { clock, random, form, node, counters, inventory } = host;
  const { wasHalted, wake, lent, answered } = given;
  const id = `${kind.name}/${key}`;
  const last = envelope && {
    record: envelope.record,
    fit: (record: EntityRecord) => fitRecord(record, envelope.version, kind),
  };
  const executionHost: ExecutionHost = {
    id,
    input: envelope ? undefined : input(),
    self: host.refTo(kind.name, key),
    clock,
    random,
    turns: host.turns,
    form,
    node,
    lentMs: kind.onceForMs,
    watchesContext: host.simulation !== undefined,
    dropsKeptReplyTo: kind.isStrict,
    wasHalted,
    wake,
    lent,
    answered,
    trace: () => counters.probe?.trace(),
    delayed: (lateMs) => counters.probe?.delay(lateMs),
    warn: (error) => host.troubled(id, error),
    created: (root, stored) => {
      const restored = envelope && stored && { since: envelope.since, recordedAt: stored.at };
      inventory?.watch(root, `entity:${kind.name}`, key, restored);
    },
  };
  return new Execution(kind.machine, executionHost, last);
}
