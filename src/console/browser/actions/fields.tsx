/** The fields that an action has both for one entity and for many. */
import { parseObject } from '../parts/words.ts';
import { Checkbox, JsonField } from './dialog.tsx';

type Fields = (name: string) => string;

export function RetryFields() {
  return (
    <Checkbox name="resetAttempts">
      Give a failed step all its retries again, instead of one more attempt
    </Checkbox>
  );
}

export const retryOptions = (fields: Fields) => ({ resetAttempts: fields('resetAttempts') !== '' });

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
  return <Checkbox name="purge">Also delete the messages that wait in the inbox</Checkbox>;
}

export const forgetOptions = (fields: Fields) => ({ purge: fields('purge') !== '' });
