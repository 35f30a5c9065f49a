/** What the commands and the console tell an operator who retries or resolves one entity. */

import { areConfirmed, callsAt, type SeenCall } from '../durable/record/halted-calls.ts';
import { EntityError } from '../errors/durable.ts';
import { namedSteps } from '../errors/steps.ts';
import { fieldsOf } from '../fields.ts';
import type { InstanceView, KeptOutputView, NoteView } from '../inventory/view.ts';
import type { Handle } from './handles.ts';

/**
 * How many of the latest history entries are searched for another operator's action, which only
 * matters if it is recent.
 */
const MAX_ENTRIES = 50;

/** The `atMostOnce` calls that a retry repeats only with a confirmation. */
export function callsToConfirm({
  atMostOnceSteps = [],
  invocations,
}: InstanceView): readonly SeenCall[] {
  return callsAt(
    atMostOnceSteps,
    invocations.flatMap(({ work = [] }) => work),
  );
}

/** The latest attempt of each unfinished step that has had one. */
export function attemptedCalls({ invocations }: InstanceView): readonly SeenCall[] {
  return invocations
    .flatMap(({ work = [] }) => work)
    .filter(({ attempt }) => attempt > 0)
    .map(({ id, key = null, attempt }) => ({ id, key, attempt }));
}

/** A line about the steps that ran beside the `atMostOnce` calls that have halted the entity. */
export function parallelStepLines(view: InstanceView): readonly string[] {
  const others = attemptedCalls(view)
    .filter((call) => !areConfirmed([call], view.keptOutputs ?? []))
    .map(({ id }) => id)
    .filter((id) => !view.atMostOnceSteps?.includes(id));
  if (others.length === 0) return [];
  return [
    `Also ask the provider about ${namedSteps(others)}, for which no result is stored either.`,
  ];
}

/** What a retry does with an output that a halt has kept. */
export function keptOutputText({ id, attempt, isOutdated, isLost }: KeptOutputView): string {
  if (isLost)
    return `Attempt ${attempt} of ${namedSteps([id])} has succeeded, but its output could not be kept. Resolve the step, or retry and discard the output, which repeats the call.`;
  const use = isOutdated
    ? 'but under another version, so a retry must choose whether to use or to discard its output.'
    : 'and its output is kept. A retry uses it without a second call, unless you choose to discard it.';
  return `Attempt ${attempt} of ${namedSteps([id])} has succeeded, ${use}`;
}

/** The two ways to retry with kept outputs. `command` precedes the flag. */
export function outputChoiceLines(
  command: string,
  outputs: readonly KeptOutputView[] = [],
): readonly string[] {
  const use = `if you have fixed the machine, to reuse the output: ${command} --outputs use`;
  const discard = `if you have fixed what the step returns, to call it again: ${command} --outputs discard`;
  return outputs.some(({ isLost }) => isLost) ? [discard] : [use, discard];
}

/**
 * The latest resolution of `step`, or else the latest retry or resolution. Undefined if the kind
 * has no history, or if that cannot be read now.
 */
export async function latestIntervention(
  handle: Handle,
  { key, notes: pending = [] }: InstanceView,
  step?: string,
): Promise<NoteView | undefined> {
  const page = { limit: MAX_ENTRIES, descending: true, notes: true };
  const entries = await handle
    .get(key)
    .history(page)
    .catch(() => []);
  const stored = entries
    .toReversed()
    .flatMap(({ notes = [] }) => notes.map((note) => ({ ...note, at: note.at.getTime() })));
  const all: readonly NoteView[] = [...stored, ...pending].filter(({ type }) => type !== 'halted');
  return all.findLast((note) => step !== undefined && note.step === step) ?? all.at(-1);
}

/** `by` is the author, as the reader may see it. The error is left out, since it may be secret. */
export function interventionText({ at, step, error }: NoteView, by: string | null): string {
  const how = error === undefined ? 'with an output' : 'with an error';
  const what = step === undefined ? 'entity was retried' : `step ${step} was resolved ${how}`;
  return `${what}${by ? ` by ${by}` : ''} at ${new Date(at).toISOString()}`;
}

/** Whether `resolve` has failed because no `onError` takes the operator's error. */
export function isUnhandled(failure: unknown, entered: string): boolean {
  const hasThrown = EntityError.is(failure) && failure.reason === 'threw';
  return hasThrown && (fieldsOf(failure.cause).message ?? failure.cause) === entered;
}
