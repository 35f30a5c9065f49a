/** The form fields that are shared by the dialogs for one entity and those for many. */
import { parseObject } from '../parts/words.ts';
import { Checkbox, Choices, JsonField } from './dialog.tsx';

type Fields = (name: string) => string;

export function RetryFields() {
  return (
    <Checkbox name="resetAttempts">
      Give a failed step all its retries again, instead of one more attempt
    </Checkbox>
  );
}

const OUTPUT_CHOICES = [
  [
    'use',
    'Use the kept output',
    'Choose this if you have fixed the machine. The step is not called again. If the machine still throws, the entity stays halted.',
  ],
  [
    'discard',
    'Call the step again',
    'Choose this if you have fixed what the step returns. The kept output is discarded. This is refused for an atMostOnce step.',
  ],
] as const;

/** A retry without `outputs`. */
const NO_CHOICE = [
  'try',
  'Use it only under the same version',
  'The step is not called again. If the output is from another version of the machine, the retry is refused.',
] as const;

/** In an action on many entities, only some may have an output, so the default is preselected. */
export function OutputFields({ isForMany = false }) {
  return (
    <Choices
      name="outputs"
      legend={`${isForMany ? 'If a' : 'A'} step has succeeded, and its output is kept`}
      choices={[...OUTPUT_CHOICES, NO_CHOICE]}
      preselected={isForMany ? 'try' : undefined}
    />
  );
}

export const retryOptions = (fields: Fields) => ({
  resetAttempts: fields('resetAttempts') !== '',
  ...(OUTPUT_CHOICES.some(([value]) => value === fields('outputs')) && {
    outputs: fields('outputs'),
  }),
});

const WAIT = [
  'wait',
  'Wait for the step',
  'Sends cancel. The step continues with all its retries, and no other starts. If it is the last one, the run ends as done.',
] as const;

const ABORT = [
  'abort',
  'Abort the step',
  'Sends cancel with abort: true. The run ends now, although the call may have taken effect. An atMostOnce attempt is never aborted.',
] as const;

/**
 * The choice between waiting for a started step and aborting it. A halted run can only be aborted,
 * since it has no attempt to wait for.
 */
export function CancelFields({ isHalted = false }) {
  const choices = isHalted ? [ABORT] : [WAIT, ABORT];
  return <Choices name="step" legend="If a step has started" choices={choices} />;
}

export const cancelIn = (fields: Fields) => ({
  type: 'cancel',
  ...(fields('step') === 'abort' && { abort: true }),
});

export function EventFields({ types }: { types: readonly string[] }) {
  return (
    <>
      <label class="input">
        Event type
        <input name="type" list="event-types" required autocomplete="off" spellcheck={false} />
        <datalist id="event-types">
          {types.map((type) => (
            <option key={type} value={type} />
          ))}
        </datalist>
      </label>
      <JsonField name="data" label="Other fields, as JSON" example='{ "reason": "duplicate" }' />
    </>
  );
}

export const eventIn = (fields: Fields) => ({
  ...parseObject(fields('data'), 'The fields of the event'),
  type: fields('type').trim(),
});

export function ForgetFields() {
  return (
    <>
      <Checkbox name="purge">Also delete the messages that wait in the inbox</Checkbox>
      <p class="soft">
        Otherwise any waiting creation starts a new run, under new idempotency keys.
      </p>
    </>
  );
}

export const forgetOptions = (fields: Fields) => ({ purge: fields('purge') !== '' });

export function RunNowNote() {
  return (
    <>
      <p>
        A step that waits for a retry makes its next attempt now, with the same idempotency key. The
        attempt does not count against its retries.
      </p>
      <p class="soft">
        This overrides a wait that the provider has asked for. The step still waits while its limit
        is paused or full, and a sleep is not shortened.
      </p>
    </>
  );
}

export function RerunNote() {
  return (
    <p>
      A debounced key starts a new job with the input of its failed one, from the first step and
      with new idempotency keys. An old input never runs after a newer one.
    </p>
  );
}

export function FailedRetryNote() {
  return (
    <>
      <p>
        A job continues at the step that failed, with the same idempotency key and all its retries.
      </p>
      <p class="soft">
        A job that cannot continue safely, such as a cancelled one, is refused and stays as it is.
        If the provider repeats its refusal for the same key, use <code>chartmesh reopen</code>.
      </p>
    </>
  );
}
