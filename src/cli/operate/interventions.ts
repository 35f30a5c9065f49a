/** What `retry` and `resolve` of one entity ask and say beyond their outcome. */

import type { SeenCall } from '../../durable/record/halted-calls.ts';
import { OutputDiscardedError } from '../../errors/outputs.ts';
import { repetitionWarning } from '../../errors/steps.ts';
import { handleOf } from '../../operations/handles.ts';
import {
  callsToConfirm,
  interventionText,
  latestIntervention,
  parallelStepLines,
} from '../../operations/interventions.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import type { Call } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { hiding } from '../call/secrets.ts';
import { entityIn } from '../call/targets.ts';
import { NoEffectError, quoted, UsageError } from '../terminal/failures.ts';

/** Undefined if the entity is missing or cannot be read now. The command reports that itself. */
function viewOf({ guest, target, options }: Call) {
  const { kind, key } = entityIn(target);
  return new InventoryReader(guest)
    .show({ machine: `entity:${kind}`, key }, options)
    .catch(() => undefined);
}

/**
 * Asks before a retry repeats `atMostOnce` calls, and resolves to those calls. `--yes` does not
 * answer, since whoever passes it has not seen them.
 *
 * @throws UsageError, DeclinedError
 */
export async function confirmRepetition(call: Call): Promise<readonly SeenCall[]> {
  const view = await viewOf(call);
  for (const kept of view?.keptOutputs?.filter(({ isOutdated }) => isOutdated) ?? []) {
    call.note(new OutputDiscardedError({ ...kept, path: kept.id }, 'it is from another version'));
  }
  const calls = view ? callsToConfirm(view) : [];
  if (calls.length === 0) return calls;
  const warning = repetitionWarning(calls.map(({ id }) => id));
  if (!call.around.stdin?.isTTY) {
    const fact =
      'nothing was done, since only an answer in a terminal repeats an `atMostOnce` call';
    throw new UsageError(fact, warning);
  }
  await confirm({ ...call, flags: { ...call.flags, yes: false } }, [
    `${call.target} is halted: ${view?.halted}`,
    warning,
    ...(view ? parallelStepLines(view) : []),
    ...calls.map(({ id, key, attempt }) => {
      const keyed = key === null ? '' : `; idempotency key: ${key}`;
      return `the step ${id} will be called again, after attempt ${attempt}${keyed}`;
    }),
  ]);
  return calls;
}

/** After a refusal, names the operator who may have come first. */
export async function noteEarlierOperator(call: Call, step?: string): Promise<void> {
  const { guest, target } = call;
  const view = await viewOf(call);
  if (view?.history === undefined) return;
  const note = await latestIntervention(handleOf(guest, entityIn(target).kind), view, step);
  if (note === undefined) return;
  const by = note.by ? (await hiding(call)).sender(note.by) : null;
  const hint = `For the details, run: chartmesh history ${quoted(target)}`;
  call.note(new NoEffectError(`earlier, the ${interventionText(note, by)}`, hint));
}
