/** The dialogs of the actions on everything that matches a filter. */
import { useState } from 'preact/hooks';
import { durationText } from '../../../support/durations.ts';
import { isDebounced, isFailed, isStale, type Place } from '../../protocol/place.ts';
import type { Letter } from '../../protocol/views.ts';
import { newIdempotencyKey } from '../parts/platform.ts';
import { day, timeOfDay, titleOf } from '../parts/words.ts';
import { BulkDialog } from './bulk-dialog.tsx';
import {
  CancelFields,
  cancelIn,
  EventFields,
  eventIn,
  FailedRetryNote,
  ForgetFields,
  forgetOptions,
  RerunNote,
  RetryFields,
  RunNowNote,
  retryOptions,
} from './fields.tsx';

const ENTITIES = ['entity', 'entities'] as const;

function Selection({ place }: { place: Place }) {
  const {
    machine = '',
    state,
    status,
    cause,
    older,
    field,
    value,
    prefix,
    since,
    outdated,
  } = place;
  const conditions = [
    status && `with the status ${status}`,
    state && (isFailed(place) ? 'that have failed' : `in ${state}`),
    older && `in their state for ${durationText(Number(older))} or more`,
    prefix && `whose key begins with “${prefix}”`,
    since && `whose state has changed since ${day(Number(since))}, ${timeOfDay(Number(since))}`,
    outdated && 'of an older version',
    field && value && `whose ${field} is ${value}`,
    cause && `whose error contains “${cause}”`,
  ].filter(Boolean);
  return <p class="callout">{`All ${titleOf(machine)} ${conditions.join(', ')}`}</p>;
}

function RetryAllFailedDialog({ place, isRerun }: { place: Place; isRerun: boolean }) {
  return (
    <BulkDialog
      verb="Retry"
      nouns={['job', 'jobs']}
      place={place}
      routes={['keys', 'retry-many']}
      resumes
      options={() => ({ failed: true })}
    >
      <Selection place={place} />
      {isRerun ? <RerunNote /> : <FailedRetryNote />}
    </BulkDialog>
  );
}

function RetryAllStaleDialog({ place }: { place: Place }) {
  return (
    <BulkDialog
      verb="Retry"
      nouns={['key', 'keys']}
      place={place}
      routes={['keys', 'retry-many']}
      resumes
      options={() => ({ failed: true })}
    >
      <Selection place={place} />
      <RerunNote />
    </BulkDialog>
  );
}

export function RetryAllDialog({ place, isRerun = false }: { place: Place; isRerun?: boolean }) {
  if (isStale(place)) return <RetryAllStaleDialog place={place} />;
  if (isFailed(place)) return <RetryAllFailedDialog place={place} isRerun={isRerun} />;
  const halted = { ...place, status: 'halted' };
  return (
    <BulkDialog
      verb="Retry"
      nouns={ENTITIES}
      place={halted}
      routes={['keys', 'retry-many']}
      resumes
      options={retryOptions}
      asksAboutOutputs
    >
      <Selection place={halted} />
      <p>
        Each continues where it halted, with the same idempotency keys. If the cause remains, it
        halts again. An <code>atMostOnce</code> call that may have taken effect is not repeated:
        resolve or retry it on the page of its entity.
      </p>
      <RetryFields />
    </BulkDialog>
  );
}

export function RunAllNowDialog({ place }: { place: Place }) {
  const delayed = { ...place, status: 'delayed' };
  return (
    <BulkDialog
      verb="Run"
      nouns={ENTITIES}
      place={delayed}
      routes={['keys', 'run-now-many']}
      resumes
      afterwards="An entity that was not in a backoff is unchanged."
    >
      <Selection place={delayed} />
      <RunNowNote />
    </BulkDialog>
  );
}

export function SendAllDialog({ place }: { place: Place }) {
  const [once] = useState(newIdempotencyKey);
  return (
    <BulkDialog
      verb="Send to"
      nouns={ENTITIES}
      place={place}
      routes={['keys', 'send-many']}
      options={(fields) => ({ event: eventIn(fields), once })}
    >
      <Selection place={place} />
      <p>Each gets the event once. An entity whose state does not handle it stays unchanged.</p>
      {isDebounced(place.machine) && (
        <p class="callout warn">
          Every key would get the same input, and <code>run</code> without one starts a job with{' '}
          <code>{'{}'}</code>. To run the keys' own inputs again, select the state stale, and choose{' '}
          <b>Retry all</b>.
        </p>
      )}
      <EventFields types={[]} />
    </BulkDialog>
  );
}

export function CancelAllDialog({ place }: { place: Place }) {
  const [once] = useState(newIdempotencyKey);
  const active = { ...place, status: place.status ?? 'active' };
  return (
    <BulkDialog
      verb="Cancel"
      nouns={['run', 'runs']}
      place={active}
      routes={['keys', 'send-many']}
      options={(fields) => ({ event: cancelIn(fields), once })}
      isDestructive
    >
      <Selection place={active} />
      <CancelFields />
    </BulkDialog>
  );
}

export function ForgetAllDialog({ place }: { place: Place }) {
  return (
    <BulkDialog
      verb="Delete"
      nouns={ENTITIES}
      place={place}
      routes={['keys', 'forget-many']}
      options={forgetOptions}
      warnsOfUnfinished
      isDestructive
    >
      <Selection place={place} />
      <p>Each is deleted permanently, with its state, history and dead letters.</p>
      <ForgetFields />
    </BulkDialog>
  );
}

interface LettersProps {
  action: 'resend' | 'discard';
  /** The kind, or the single entity, whose dead letters are affected. */
  place: Place;
  /** Selects a single dead letter. */
  letter?: Pick<Letter, 'id' | 'reason'> | undefined;
}

export function LettersDialog({ action, place, letter }: LettersProps) {
  return (
    <BulkDialog
      verb={action === 'resend' ? 'Resend' : 'Discard'}
      nouns={['dead letter', 'dead letters']}
      place={place}
      routes={['letter-ids', action]}
      batches={letter && [{ after: null, keys: [letter.id], next: null }]}
      isReversed
      isDestructive={action === 'discard'}
      afterwards={action === 'resend' && 'A message that is refused again returns to this list.'}
    >
      {action === 'resend' && letter?.reason === 'finished' && (
        <p class="callout warn">
          The entity had finished. Unless it was created again, it will refuse this message again.
        </p>
      )}
      <p>
        {action === 'resend'
          ? 'Each message returns to the inbox of its entity. If it is refused again, it becomes a new dead letter. A sender that waited for a reply was notified of the refusal, and may have acted on it.'
          : 'Each message is deleted permanently.'}
      </p>
    </BulkDialog>
  );
}
