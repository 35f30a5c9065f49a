/** The dialogs of the actions on one entity. */
import { useState } from 'preact/hooks';
import type { InstanceView, Link, Work } from '../../protocol/views.ts';
import { EntityLink } from '../parts/elements.tsx';
import { entityAt } from '../parts/navigation.ts';
import { newIdempotencyKey } from '../parts/platform.ts';
import { post } from '../parts/requests.ts';
import { parseJson } from '../parts/words.ts';
import { Dialog, JsonField, reported } from './dialog.tsx';
import {
  CancelFields,
  cancelIn,
  EventFields,
  eventIn,
  FailedRetryNote,
  ForgetFields,
  forgetOptions,
  OutputFields,
  RerunNote,
  RetryFields,
  RunNowNote,
  retryOptions,
} from './fields.tsx';

export interface Entity {
  readonly kind: string;
  readonly key: string;
}

export const idOf = ({ kind, key }: Entity): string => `${kind}/${key}`;

async function act(route: string, { kind, key }: Entity, body: object, report: string) {
  return reported(await post(route, entityAt(kind, key), body), report);
}

/** Parallel steps may share their name, so the path follows it, as in `chartmesh show`. */
export const labelOf = ({ name, id }: Work): string => (id === name ? name : `${name} (${id})`);

const retry = (entity: Entity, body: object) =>
  act('retry', entity, body, `${idOf(entity)} has resumed.`);

interface RetryProps {
  entity: Entity;
  error: string;
  /** Whether the halt has kept outputs of steps. */
  hasOutputs: boolean;
}

export function RetryDialog({ entity, error, hasOutputs }: RetryProps) {
  return (
    <Dialog
      title={`Retry ${idOf(entity)}`}
      action="Retry"
      isSingleUse
      submit={(fields) => retry(entity, retryOptions(fields))}
    >
      <p class="callout alarm">{error}</p>
      <p>
        The entity continues where it halted, with the same idempotency keys. If the cause remains,
        it halts again. An <code>atMostOnce</code> call that may have taken effect is not repeated.
      </p>
      {hasOutputs && <OutputFields />}
      <RetryFields />
    </Dialog>
  );
}

export function RetryFailedDialog({
  entity,
  error,
  isRerun,
}: Omit<RetryProps, 'hasOutputs'> & { isRerun: boolean }) {
  return (
    <Dialog
      title={`Retry ${idOf(entity)}`}
      action="Retry"
      isSingleUse
      submit={() => retry(entity, { failed: true })}
    >
      <p class="callout alarm">{error}</p>
      {isRerun ? <RerunNote /> : <FailedRetryNote />}
    </Dialog>
  );
}

export function RunNowDialog({ entity }: { entity: Entity }) {
  const report = `The backoff of ${idOf(entity)} has ended.`;
  return (
    <Dialog
      title={`Run ${idOf(entity)} now`}
      action="Run now"
      isSingleUse
      submit={() => act('run-now', entity, {}, report)}
    >
      <RunNowNote />
    </Dialog>
  );
}

interface RepeatProps {
  entity: Entity;
  error: string;
  calls: InstanceView['callsToConfirm'];
  work: readonly Work[];
  hasOutputs: boolean;
}

/** The retry of an entity that an `atMostOnce` step has halted. */
export function RepeatDialog({ entity, error, calls, work, hasOutputs }: RepeatProps) {
  const others = work.filter(
    ({ id, attempt }) => attempt > 0 && !calls.some((call) => call.id === id),
  );
  return (
    <Dialog
      title={`Retry ${idOf(entity)}`}
      action="Call again"
      isDestructive
      isSingleUse
      submit={(fields) => retry(entity, { ...retryOptions(fields), confirmed: calls })}
    >
      <p class="callout alarm">{error}</p>
      <p>
        A retry repeats an <code>atMostOnce</code> call that may have taken effect. Ask the provider
        first. If it has acted, resolve the step instead.
      </p>
      {others.length > 0 && (
        <p class="callout">
          No result is stored for {others.map(labelOf).join(', ')} either. Look that up too, and
          resolve it first if the provider has acted. This retry repeats no <code>atMostOnce</code>{' '}
          call but those below.
        </p>
      )}
      {hasOutputs && <OutputFields />}
      {calls.map(({ id, key, attempt }) => (
        <label key={id} class="choice">
          <input type="checkbox" required />
          <span>
            {attempt > 0 ? `Attempt ${attempt}` : 'The last attempt'} of {id} has had no effect{' '}
            {key !== null && <code>{key}</code>}
          </span>
        </label>
      ))}
    </Dialog>
  );
}

export function ResolveDialog({ entity, work }: { entity: Entity; work: Work }) {
  // No outcome is preselected, or one careless click would record a charge as paid.
  const [isFailure, setFailure] = useState<boolean>();
  const submit = (fields: (name: string) => string) => {
    const text = fields('output').trim();
    const outcome = isFailure
      ? { error: fields('error') }
      : { output: text === '' ? undefined : parseJson(text, 'The output') };
    const body = { step: work.id, idempotencyKey: work.idempotencyKey, ...outcome };
    return act('resolve', entity, body, `${labelOf(work)} of ${idOf(entity)} is resolved.`);
  };
  return (
    <Dialog
      title={`Resolve ${labelOf(work)} of ${idOf(entity)}`}
      action="Resolve"
      isDisabled={isFailure === undefined}
      submit={submit}
    >
      {work.awaited || work.idempotencyKey === null ? (
        <p>
          The entity stops waiting, and continues with the outcome that you enter. The real reply is
          dropped, and an unfinished child entity is cancelled.
        </p>
      ) : (
        <>
          <p>
            The step does not run again. The entity continues with the outcome that you enter, so
            first look the call up at its provider. This is its idempotency key:
          </p>
          <code class="copyable">{work.idempotencyKey}</code>
        </>
      )}
      <fieldset>
        <legend>Outcome</legend>
        {['It succeeded', 'It failed'].map((label, index) => (
          <label key={label} class="choice">
            <input
              type="radio"
              name="outcome"
              checked={isFailure === (index === 1)}
              onChange={() => setFailure(index === 1)}
            />
            <span>{label}</span>
          </label>
        ))}
      </fieldset>
      {isFailure ? (
        <label class="input">
          Error message
          <input name="error" required autocomplete="off" />
        </label>
      ) : (
        <>
          <JsonField name="output" label="Output, as JSON" example='{ "field": "value" }' />
          <p class="soft">
            Enter what {work.name} would have returned. The timeline of an entity that has passed it
            shows the fields.
          </p>
        </>
      )}
    </Dialog>
  );
}

interface SendProps {
  entity: Entity;
  types: readonly string[];
  isHalted: boolean;
}

function useSending(entity: Entity, isHalted: boolean) {
  // Submitting again after a lost response must not send the event twice.
  const [once] = useState(newIdempotencyKey);
  return (event: { type: string }) => {
    const report = `${idOf(entity)} has processed ${event.type}.`;
    return isHalted
      ? act('retry', entity, { event }, report)
      : act('send', entity, { event, once }, report);
  };
}

export function CancelDialog({ entity, isHalted }: Omit<SendProps, 'types'>) {
  const send = useSending(entity, isHalted);
  return (
    <Dialog
      title={`Cancel ${idOf(entity)}`}
      action="Cancel run"
      closeLabel="Close"
      isDestructive
      submit={(fields) => send(cancelIn(fields))}
    >
      <p>The steps that have finished are not undone.</p>
      <CancelFields isHalted={isHalted} />
    </Dialog>
  );
}

export function SendDialog({ entity, types, isHalted }: SendProps) {
  const send = useSending(entity, isHalted);
  return (
    <Dialog
      title={`Send an event to ${idOf(entity)}`}
      action="Send event"
      submit={(fields) => send(eventIn(fields))}
    >
      <p>
        {isHalted && 'The halted entity resumes, and takes this event before anything else. '}
        {types.length > 0 && `In its state, it handles ${types.join(', ')}.`}
      </p>
      <EventFields types={types} />
    </Dialog>
  );
}

interface ForgetProps {
  entity: Entity;
  /** The parent, if it waits for this entity. */
  waiting: Link | null;
  isUnreadable: boolean;
}

export function ForgetDialog({ entity, waiting, isUnreadable }: ForgetProps) {
  const report = `${idOf(entity)} is deleted.`;
  return (
    <Dialog
      title={`Delete ${idOf(entity)}`}
      action="Delete"
      isDestructive
      submit={(fields) => act('forget', entity, forgetOptions(fields), report)}
    >
      <p>
        The entity is deleted permanently, with its state, history and dead letters. Its unfinished
        child entities are cancelled, but a halted one only once it is retried.
      </p>
      {waiting && (
        <p class="callout alarm">
          Its parent <EntityLink link={waiting} /> waits for it. The parent will get an error, and
          halts unless it handles that with <code>onError</code>. To let the parent continue, retry
          or finish this entity instead.
        </p>
      )}
      {isUnreadable && !waiting && (
        <p class="callout warn">
          If its record is corrupt, its parent and its children are not notified. A parent then
          waits until you resolve the invocation on its page.
        </p>
      )}
      <ForgetFields />
    </Dialog>
  );
}
