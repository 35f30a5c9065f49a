/** The warnings about a step's function. A node reports each of them once for each step. */
import { ChangingCheckpointError } from '../../../errors/checkpoints.ts';
import { NotDurableError } from '../../../errors/machines.ts';
import { isPlain } from '../../../fields.ts';
import { STEPS } from '../../../limits/steps.ts';
import { isObservable } from '../../machine/observables.ts';
import type { EffectHost } from './effects.ts';
import type { PlainResult } from './plain-result.ts';

const RESULT_TEXTS = {
  converted: [
    'is converted to plain data',
    'Later parts get the result of its `toJSON`, or only its fields, regardless of its TypeScript type. Return plain data, such as `result.rows` or `price.toString()`.',
  ],
  dropped: [
    'is dropped',
    'No part of the sequence reads the result, so await the call and return nothing.',
  ],
  refused: [
    'cannot be stored',
    'Inside the step, await all work, throw if it has failed, and return plain data, such as `result.rows`. `retry` calls the step again, and `resolve` does not.',
  ],
} as const;

const OBSERVABLE_REMEDY =
  'A step subscribes only to an Observable that is its whole result, so this work may not have run. Combine the Observables with `forkJoin` of rxjs, and return that.';

/** Warns that a sequence cannot store `result` as it is. */
export function warnOfResult(
  host: EffectHost,
  step: string,
  result: unknown,
  { outcome, cause }: PlainResult,
): void {
  const [fate, remedy] = RESULT_TEXTS[outcome];
  warnOnce(
    host,
    step,
    outcome,
    `The result of the step '${step}' ${fate}, because ${cause}`,
    hasObservable(result) ? OBSERVABLE_REMEDY : remedy,
  );
}

/**
 * Warns if a step of a chart has returned an Observable inside an array or an object. The step
 * still succeeds, because the work of some Observables begins without a subscriber.
 */
export function warnOfObservable(host: EffectHost, step: string, result: unknown): void {
  if (!hasObservable(result)) return;
  const what = `The step '${step}' has returned an Observable inside its result`;
  warnOnce(host, step, 'observable', what, OBSERVABLE_REMEDY);
}

/** Whether an item or a field of the result is an Observable. */
function hasObservable(result: unknown): boolean {
  try {
    return (Array.isArray(result) || isPlain(result)) && Object.values(result).some(isObservable);
  } catch {
    // A getter or a proxy that throws must not fail a step that has succeeded.
    return false;
  }
}

export function warnOfChangedInput(host: EffectHost, step: string, path: string): void {
  warnOnce(
    host,
    step,
    'input',
    `The step '${step}' changes ${path} in place, so a retry and later steps may get the changed value`,
    'Modify a copy, such as one from structuredClone(), or save the progress with `report`.',
  );
}

export function warnOfLateSuccess(host: EffectHost, step: string, tookMs: number): void {
  warnOnce(
    host,
    step,
    'late',
    `A call of the step '${step}' succeeded after ${Math.round(tookMs / 1_000)} s, but the default timeout is ${STEPS.timeoutMs / 1_000} s, so a retry may repeat its work`,
    "Set the step's option `timeoutMs` to more than its longest call takes.",
  );
}

/**
 * Warns about a step that keeps failing without using up its retries, because each attempt saves a
 * different checkpoint. Call it for each such failed attempt.
 */
export function warnOfChangingCheckpoint(
  host: EffectHost,
  { step, key, attempt }: { step: string; key: string; attempt: number },
): void {
  const { id: entity, attempts, clock } = host;
  const streak = attempts.streaks.add(`${entity} ${step} ${key}`, attempt, clock.now());
  if (streak < STEPS.excusedBeforeWarning) return;
  if (attempts.isFirstWarning({ entity, step }, 'checkpoint'))
    host.warn(new ChangingCheckpointError(step));
}

function warnOnce(host: EffectHost, step: string, topic: string, what: string, remedy: string) {
  if (host.attempts.isFirstWarning({ entity: host.id, step }, topic))
    host.warn(new NotDurableError(what, remedy));
}
