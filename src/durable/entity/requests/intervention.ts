/** What an operator can send with a `retry` command: the result of a step, or an event. */
import type { EventObject } from 'xstate';
import { fieldsOf } from '../../../fields.ts';
import type { Execution, Refusal } from '../../executor/execution.ts';
import type { StepChoice } from '../../executor/resolvable.ts';
import { checkEvent, InvalidEventError, passSchema } from '../kind/event-checks.ts';
import type { EntityKind } from '../kind/kind.ts';

export type StepIntervention = StepChoice &
  ({ readonly output: unknown } | { readonly error: string });

export type Intervention = { readonly event: EventObject } | StepIntervention;

/** Validates an intervention that another process has sent. Null if it is malformed. */
export function readIntervention(sent: unknown): Intervention | null {
  const { event, step, output, error, idempotencyKey } = fieldsOf(sent);
  if (typeof step === 'string') {
    const choice = { step, ...(typeof idempotencyKey === 'string' && { idempotencyKey }) };
    return typeof error === 'string' ? { ...choice, error } : { ...choice, output };
  }
  try {
    checkEvent(event);
    return { event };
  } catch {
    return null;
  }
}

/** Runs an intervention in the machine. Returns the reason if the machine refuses it. */
export function intervene(
  execution: Execution,
  given: Intervention,
  by: string | null,
  kind: EntityKind,
): Refusal | null {
  if (execution.isFinished) return { reason: 'finished', cause: undefined };
  if ('event' in given) return take(execution, given.event, by, kind);
  if ('output' in given) return execution.resolve(given, { output: given.output }, by);
  // `retryable: false` makes `isDefiniteFailure` pass: the operator knows that the call has failed.
  const error = Object.assign(new Error(given.error), { retryable: false });
  return execution.resolve(given, { error }, by);
}

function take(
  execution: Execution,
  given: EventObject,
  by: string | null,
  { schema }: EntityKind,
): Refusal | null {
  let event: EventObject;
  try {
    event = schema ? passSchema(schema, given) : given;
  } catch (cause) {
    if (cause instanceof InvalidEventError) return { reason: 'invalid', cause };
    throw cause;
  }
  // A state defers an event so that it cannot overtake a step, whose outcome is unknown here.
  if (execution.deferred.defers(event)) {
    const remedy = 'end the step with resolve(), and then send the event';
    const cause = new TypeError(`the state defers "${event.type}", so ${remedy}`);
    return { reason: 'unexpected', cause };
  }
  execution.transitions?.expect(event, by);
  return execution.take(event, undefined, true);
}
