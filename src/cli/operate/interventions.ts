/** The confirmations and notes that `retry` and `resolve` print in addition to their result. */

import type { SeenCall } from '../../durable/record/halted-calls.ts';
import type { OutputChoice } from '../../durable/record/kept-outputs.ts';
import { repetitionWarning } from '../../errors/steps.ts';
import { blockersIn, followAwaited } from '../../inventory/awaited.ts';
import {
  ABANDONED_REMEDY,
  atMostOnceRemedy,
  isAbandonment,
} from '../../operations/diagnosis/machine-wording.ts';
import { handleOf } from '../../operations/handles.ts';
import {
  callsToConfirm,
  interventionText,
  keptOutputText,
  latestIntervention,
  outputChoiceLines,
  parallelStepLines,
} from '../../operations/interventions.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { quoted } from '../../support/shell.ts';
import type { Call } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { hiding } from '../call/secrets.ts';
import { entityIn } from '../call/targets.ts';
import { entityReader } from '../inspect/show.ts';
import { blockerLines } from '../inspect/view-lines.ts';
import { NoEffectError, UsageError } from '../terminal/failures.ts';

/** Undefined if the entity is missing or cannot be read now. The command reports that itself. */
export function viewOf({ guest, target, options }: Call) {
  const { kind, key } = entityIn(target);
  return new InventoryReader(guest)
    .show({ machine: `entity:${kind}`, key }, options)
    .catch(() => undefined);
}

/** The warning for a retry of an entity that waits for a halted one. Otherwise undefined. */
export async function blockedError(call: Call): Promise<NoEffectError | undefined> {
  const { guest, target, options } = call;
  const view = await viewOf(call);
  if (!view) return undefined;
  const work = await followAwaited(
    target,
    view,
    entityReader(new InventoryReader(guest), [], options),
  );
  const [first] = blockersIn(work);
  if (!first) return undefined;
  const hint = `The entity continues once that one does. Run: chartmesh show ${quoted(first.entity)}`;
  return new NoEffectError(`${target} is not halted, but ${blockerLines(work)[0]}`, hint);
}

/** The remedy for those failures of a bulk retry that another retry would only repeat. */
export async function resolveRemedy(call: Call, target: string): Promise<string | undefined> {
  const view = await viewOf({ ...call, target });
  if (!view || view.halted === null || view.isUnreadable) return undefined;
  if (view.atMostOnceSteps) return atMostOnceRemedy(target);
  return isAbandonment(view.halted) ? ABANDONED_REMEDY : undefined;
}

/**
 * Asks for confirmation before a retry repeats `atMostOnce` calls, and resolves to those calls.
 * `--yes` does not skip this question, because the operator passes it without having seen the
 * calls.
 *
 * @throws UsageError, DeclinedError
 */
export async function confirmRepetition(call: Call): Promise<readonly SeenCall[]> {
  const view = await viewOf(call);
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

/**
 * After a refusal, prints the entity's latest retry or resolution, since another operator may have
 * acted first.
 */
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

/**
 * Describes what a bulk retry will do with the step outputs that halts have kept. Without `choice`,
 * it shows the first selected entity as a sample.
 */
export async function keptOutputLines(
  call: Call,
  [target = '']: ReadonlySet<string>,
  choice?: OutputChoice,
) {
  if (choice === 'use') return ['no step with a kept output will be called again'];
  if (choice)
    return ['each step with a kept output will be called again, unless it has atMostOnce'];
  const { keptOutputs = [] } = (await viewOf({ ...call, target })) ?? {};
  const lines = keptOutputs.map((kept) => `${target}: ${keptOutputText(kept)}`);
  return lines.length > 0 ? [...lines, ...outputChoiceLines('add', keptOutputs)] : [];
}
