/** `resolve`: ends a step with the outcome that an operator has found out. */

import { isStillHalted } from '../../durable/entity/commands/still-halted.ts';
import { stepNamed } from '../../durable/executor/resolvable.ts';
import { alreadyFinished, type Resolution } from '../../durable/resolve.ts';
import { EntityError } from '../../errors/durable.ts';
import { shortened } from '../../errors/short-text.ts';
import { ClusterError } from '../../errors.ts';
import { fieldsOf } from '../../fields.ts';
import type { InstanceView } from '../../inventory/view.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import type { BaseCall, Call, Command } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { hiding } from '../call/secrets.ts';
import { checkEntity, findEntity, operatorOf } from '../call/targets.ts';
import { missingEntity } from '../inspect/no-effect.ts';
import { jsonIn } from '../terminal/events.ts';
import { NotFoundError, UsageError } from '../terminal/failures.ts';
import { oneLine } from '../terminal/printer.ts';
import { noteEarlierOperator } from './interventions.ts';
import { sayOutcome } from './outcomes.ts';
import { noteWaitingCreation } from './waiting-creations.ts';

/**
 * The printed outcome is shortened to this length, so that a large output does not scroll the plan
 * off the screen.
 */
const MAX_OUTCOME_LENGTH = 500;

class ChangedError extends ClusterError {
  readonly code = 'DECLINED';
  readonly hint = 'Run the command again to see which call it would resolve now.';
}

export const resolve: Command = {
  takes: ['ENTITY', 'STEP'],
  takesKeyApart: true,
  own: ['outcome'],
  read: readResolution,
  run: (call) =>
    resolveStep(call).catch(async (error: unknown) => {
      const isRefused = EntityError.is(error) && ['unexpected', 'finished'].includes(error.reason);
      if (isRefused || error instanceof ChangedError) await noteEarlierOperator(call, call.second);
      throw error;
    }),
};

async function resolveStep(call: Call): Promise<void> {
  const { guest, target, second: step, options, printer } = call;
  const resolution = call.event as Resolution;
  const { ref, handle } = await findEntity(guest, target);
  const { lines, idempotencyKey } = await planOf(call, ref, resolution);
  const flag = resolution.error === undefined ? '--output' : '--error';
  await noteWaitingCreation(call, `resolve ${flag}`, ref);
  await confirm(call, lines);
  // If the plan showed no idempotency key, the entity cannot check that it resolves the confirmed
  // call. So check here that no call has appeared meanwhile.
  if (idempotencyKey === undefined && (await planOf(call, ref, resolution)).idempotencyKey) {
    const fact = `nothing was done, since the step ${step} of ${target} has changed meanwhile`;
    throw new ChangedError(fact);
  }
  const by = operatorOf(call);
  await handle.resolve(ref.key, step, resolution, { ...options, by, idempotencyKey });
  const done = `the step ${step} of ${target} is resolved`;
  // The resolution is stored, so a failed read must not fail the command.
  const { halted: cause } = fieldsOf(await ref.snapshot(options).catch(() => undefined));
  if (!isStillHalted(cause)) {
    await sayOutcome(call, done, { entity: target, step }, 'failed');
    return;
  }
  const halted = (await hiding(call)).text(cause);
  printer.say([done, halted], { entity: target, step, halted });
}

async function readResolution({ target, second, flags, around }: BaseCall): Promise<Resolution> {
  const { output, error } = flags;
  checkEntity(target, 'resolve');
  if (second === '') throw new UsageError('STEP is empty');
  if (flags['idempotency-key'] === '') throw new UsageError('--idempotency-key is empty');
  if (output !== undefined && error === undefined) {
    return { output: await jsonIn(output, around, 'the output', '{"id":"ch-7"}') };
  }
  if (output !== undefined || error === undefined) {
    const advice = 'For a step without an output, pass --output null.';
    throw new UsageError('resolve takes either --output JSON or --error TEXT', advice);
  }
  if (error.trim() === '')
    throw new UsageError('--error is empty', 'Pass a message that says why the step has failed.');
  return { error };
}

/** The lines that the operator confirms, and the key of the call that they describe. */
async function planOf(
  call: Call,
  { kind, key }: { readonly kind: string; readonly key: string },
  { output, error }: Resolution,
): Promise<{ readonly lines: readonly string[]; readonly idempotencyKey: string | undefined }> {
  const { guest, target, second: step, options } = call;
  const [view, hide] = await Promise.all([
    new InventoryReader(guest).show({ machine: `entity:${kind}`, key }, options),
    hiding(call),
  ]);
  if (view === undefined) {
    const { message, hint } = missingEntity(target);
    throw new NotFoundError(message, hint);
  }
  checkStep(call, view);
  const outcome =
    error === undefined
      ? `succeed with the output ${oneLine(hide.value(output))}`
      : `fail with the error ${oneLine(hide.text(error))}`;
  const plan = `the step ${step} of ${target} will ${shortened(outcome, MAX_OUTCOME_LENGTH)}`;
  const found = stepNamed(
    step,
    view.invocations.flatMap(({ work = [] }) => work),
  );
  const only = found instanceof Error ? undefined : found;
  const shownKey = call.flags['idempotency-key'] ?? only?.key;
  const lines = shownKey ? [plan, `idempotency key: ${shownKey}`] : [plan];
  const kept = view.keptOutputs?.find((each) => each.key === only?.key);
  if (kept && !kept.isLost)
    lines.push(`The call has succeeded. This replaces its kept output ${oneLine(kept.output)}.`);
  const idempotencyKey = shownKey ?? only?.idempotencyKey;
  if (!only?.entity) return { lines, idempotencyKey };
  const effect = only.isChild
    ? `The child ${only.entity} gets its cancel event, if it has one, and its output is dropped.`
    : `The answer of ${only.entity} is dropped, and nothing that it has done is undone.`;
  return { lines: [...lines, effect], idempotencyKey };
}

/**
 * Fails before the confirmation prompt if the entity is certain to refuse the resolution.
 *
 * @throws EntityError
 */
function checkStep({ target, second: step }: Call, view: InstanceView): void {
  const { status, invocations, isUnreadable, oldVersion } = view;
  // A migration may rename the steps.
  if (isUnreadable || oldVersion !== undefined) return;
  const subject = `The call resolve() for ${target}`;
  if (status === 'done') throw alreadyFinished(target);
  // The view lacks the plain promises of child machines, so only the entity knows all names.
  if (invocations.some(({ machine }) => machine !== null)) return;
  const cause = stepNamed(
    step,
    invocations.flatMap(
      ({ id, name, work }): readonly { id?: string; name: string }[] => work ?? [{ id, name }],
    ),
  );
  if (cause instanceof Error) throw new EntityError(target, 'unexpected', 'no', { cause, subject });
}
