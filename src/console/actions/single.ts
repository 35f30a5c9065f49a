/** The actions on one entity. Each is a call of the public API. */
import * as v from 'valibot';
import { CONFIRMED } from '../../durable/admin.ts';
import { isStillHalted } from '../../durable/entity/commands/still-halted.ts';
import type { RepairPlan } from '../../durable/entity/repair/plan.ts';
import type { OpenWork } from '../../durable/executor/shown-work.ts';
import { areConfirmed } from '../../durable/record/halted-calls.ts';
import { isStoredRepair, RepairError } from '../../durable/repair-error.ts';
import { EntityError } from '../../errors/durable.ts';
import type { InstanceView } from '../../inventory/view.ts';
import { settledFateOf } from '../../operations/aftermath.ts';
import { ContinuingJobs } from '../../operations/continuing-jobs.ts';
import {
  callsToConfirm,
  interventionText,
  isUnhandled,
  latestIntervention,
} from '../../operations/interventions.ts';
import { requireRight } from '../access/user.ts';
import type { Outcome, Plan } from '../protocol/actions.ts';
import { type Call, entityIn, observerOf, senderIn } from '../views/call.ts';
import { Fields, ForgetBody, RetryBody, SendBody, SentEvent } from './bodies.ts';
import { haltedAgain } from './halted-again.ts';

const GONE = { noEffect: 'The entity no longer exists.' };
const UNCONFIRMED = {
  noEffect:
    "An atMostOnce call has halted the entity, and may have taken effect. Check the latest error on the entity's page, and resolve or retry it there.",
};

const CONTINUES = 'The job has not ended: its step had begun, and continues with all its retries.';

const FAILED_AGAIN = 'It has failed again. Its page shows the new error.';

const UNHANDLED =
  'The machine has no onError for this step, so it cannot continue after a failure. Retry the step, resolve it as succeeded, or send the entity an event.';

const STALE = 'No step was called, since the entity has changed after you opened this dialog.';

const SingleRetryBody = v.object({
  ...RetryBody.entries,
  event: v.optional(SentEvent),
  confirmed: v.optional(
    v.array(v.object({ id: v.string(), key: v.nullable(v.string()), attempt: v.number() })),
    [],
  ),
});

export async function retry(call: Call, body: unknown): Promise<Outcome> {
  const { resetAttempts, outputs, failed, event, confirmed } = v.parse(SingleRetryBody, body);
  if (event) requireRight(call.user, 'send');
  const { handle, key } = await entityIn(call);
  // The entity compares the calls too, since it may halt again after this read.
  const view = event ? undefined : await viewOf(call);
  if (view && view.halted !== null) {
    const calls = callsToConfirm(view);
    const isCurrent = areConfirmed(calls, confirmed) && areConfirmed(confirmed, calls);
    if (!isCurrent) return confirmed.length > 0 ? overtaken(call, STALE) : UNCONFIRMED;
  }
  const plain = { resetAttempts, [CONFIRMED]: confirmed };
  const options = { by: call.user.id, outputs, failed, ...(event ? { event } : plain) };
  try {
    if (!(await handle.retry(key, options))) {
      const refusal = failed ? 'The job is no longer failed.' : 'The entity is not halted now.';
      return await overtaken(call, refusal);
    }
  } catch (error) {
    const after =
      view && EntityError.is(error) && error.reason === 'halted' && (await viewOf(call));
    if (after && after.halted !== null) return { fate: 'haltedAgain', ...haltedAgain(view, after) };
    throw error;
  }
  return aftermath(call, view);
}

/** Reports what has become of the entity, which `before` shows as it was before it was resumed. */
async function aftermath(call: Call, before?: InstanceView): Promise<Outcome> {
  const { kind, key } = await entityIn(call);
  const fate = await settledFateOf(observerOf(call), kind, key);
  if (fate === 'failedAgain') return { fate, remark: FAILED_AGAIN };
  const after = fate === 'haltedAgain' ? await viewOf(call) : undefined;
  return after?.halted ? { fate, ...haltedAgain(before ?? after, after) } : { fate };
}

/** Ends the backoff of the entity's steps. */
export async function runNow(call: Call): Promise<Outcome> {
  const { handle, key } = await entityIn(call);
  // `retry` would also resume a halted entity, whose error the user has not seen.
  if ((await viewOf(call))?.halted) return { noEffect: 'The entity has halted meanwhile.' };
  const hasEffect = await handle.retry(key, { now: true, by: call.user.id });
  return hasEffect ? aftermath(call) : { noEffect: 'No step of the entity is in a backoff now.' };
}

/** Undefined if the entity is missing or cannot be read now. The action reports that itself. */
async function viewOf(call: Call) {
  const { total, key } = await entityIn(call);
  return call.world.source.show({ machine: total.machine, key }).catch(() => undefined);
}

/**
 * Returns a refusal that also names the entity's latest retry or resolution, since another operator
 * may have acted first.
 */
async function overtaken(call: Call, refusal: string, step?: string): Promise<Outcome> {
  const [{ handle }, view] = await Promise.all([entityIn(call), viewOf(call)]);
  const note = view?.history && (await latestIntervention(handle, view, step));
  if (!note) return { noEffect: refusal };
  const sender = senderIn(call, note.by);
  const by = typeof sender === 'string' ? sender : null;
  return { noEffect: `${refusal} Earlier, the ${interventionText(note, by)}.` };
}

const ResolveBody = v.object({
  step: v.string(),
  idempotencyKey: v.nullable(v.string()),
  output: v.optional(v.unknown()),
  error: v.optional(v.string()),
});

export async function resolve(call: Call, body: unknown): Promise<Outcome> {
  const { step, idempotencyKey, output, error } = v.parse(ResolveBody, body);
  const { handle, key } = await entityIn(call);
  const state = await handle.get(key).snapshot();
  if (!state) return GONE;
  // The step may have ended and begun again, as a call that the user has not looked up. The entity
  // compares the key too, since that may also happen after this read.
  if (!isShownCall(state, step, idempotencyKey)) {
    return overtaken(call, 'The step with this idempotency key has already ended.', step);
  }
  const outcome = error === undefined ? { output } : { error };
  const options = { by: call.user.id, idempotencyKey: idempotencyKey ?? undefined };
  try {
    await handle.resolve(key, step, outcome, options);
  } catch (failure) {
    if (error === undefined || !isUnhandled(failure, error)) throw failure;
    return { noEffect: UNHANDLED };
  }
  // The resolution is stored, so a failed read must not fail the action.
  const after = await handle
    .get(key)
    .snapshot()
    .catch(() => undefined);
  if (isStillHalted(after?.halted)) return { remark: call.world.hide(after.halted) };
  const found = await aftermath(call);
  return found.fate === 'failedAgain' ? { fate: 'failed' } : found;
}

/** Whether the step's current call is the one that the user has seen. */
function isShownCall({ steps, questions }: OpenWork, step: string, key: string | null): boolean {
  const asked = questions?.find(({ id }) => id === step)?.idempotencyKey;
  return key === (asked ?? steps?.find(({ id }) => id === step)?.key ?? null);
}

export async function send(call: Call, body: unknown): Promise<Outcome> {
  const { event, once } = v.parse(SendBody, body);
  const { handle, key } = await entityIn(call);
  // An event would create the entity, if its kind has an `input`.
  if (!(await handle.get(key).snapshot())) return GONE;
  await handle.deliver(key, event, { once, by: call.user.id });
  const continuing = new ContinuingJobs(event);
  await continuing.check(handle, key);
  return continuing.keys.length > 0 ? { remark: CONTINUES } : {};
}

export async function forget(call: Call, body: unknown): Promise<Outcome> {
  const options = v.parse(ForgetBody, body);
  const { handle, key } = await entityIn(call);
  await handle.forget(key, options);
  return {};
}

/** Changes nothing. The nodes have redacted the plan's values. */
export async function repairPlan(call: Call, body: unknown): Promise<Plan> {
  const { changes } = v.parse(v.object({ changes: Fields }), body);
  const { handle, key } = await entityIn(call);
  const plan = await handle.repair(key, changes, { confirm: () => false }).then(
    (result) => result.plan,
    (error: unknown) => {
      // The user decides on the uncertain inputs, and needs the plan for that.
      const isUndecided = error instanceof RepairError && error.reason === 'undecided';
      return (isUndecided && error.plan) || Promise.reject(error);
    },
  );
  return planOf(plan);
}

function planOf({ stamp, differences, migration = [], invocations, moreEvents }: RepairPlan): Plan {
  const work = invocations.map(({ name, part, value, isChanged, doubt, key }) => {
    return { name, part, value, isChanged, doubt, key };
  });
  return { stamp, differences, migration, invocations: work, moreEvents };
}

const RepairBody = v.object({
  changes: Fields,
  inputs: Fields,
  newKeys: v.array(v.string()),
  stamp: v.string(),
});

export async function repair(call: Call, body: unknown): Promise<Outcome> {
  const { changes, stamp, ...decisions } = v.parse(RepairBody, body);
  const { handle, key } = await entityIn(call);
  const confirm = (plan: RepairPlan) => plan.stamp === stamp;
  const options = { ...decisions, confirm, by: call.user.id };
  const repaired = await handle.repair(key, changes, options).catch((error: unknown) => {
    // The page would say that the entity is changed.
    if (!isStoredRepair(error)) throw error;
  });
  if (!repaired || repaired.applied) return aftermath(call);
  return confirm(repaired.plan)
    ? { noEffect: 'The entity has these values already.' }
    : { noEffect: 'The entity has changed since this plan was made, so it was left alone.' };
}
