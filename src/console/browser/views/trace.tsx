/** The trace of a job: its creation, the steps with a failed attempt, and its cancellation. */

import { counted } from '../../../support/plurals.ts';
import type { Trace } from '../../protocol/views.ts';
import { Age, By, Card, Icon } from '../parts/elements.tsx';

export function TraceCard({ trace }: { trace: Trace }) {
  const { createdAt, cancel, steps, earlier } = trace;
  return (
    <Card title="Trace">
      <ul class="waits trace">
        <li>
          <Icon name="clock" />
          {createdAt === null ? (
            <div class="soft">
              Earlier attempts are unknown, because release 0.7.0 or an earlier one has written this
              job.
            </div>
          ) : (
            <>
              <div>
                Created{' '}
                {earlier > 0 && (
                  <small>Not kept: {counted(earlier, 'earlier step')} with a failed attempt.</small>
                )}
              </div>
              <Ago at={createdAt} />
            </>
          )}
        </li>
        {steps.map(({ name, key, attempts, failedAttempt, failedAt, error, frame }) => (
          <li key={`${name} ${key}`}>
            <Icon name="retry" />
            <div>
              <b>{name}</b> <span class="soft">{counted(attempts, 'attempt')}</span>
              <p>
                Attempt {failedAttempt} failed: <bdi>{error}</bdi>
              </p>
              {frame !== null && (
                <small>
                  at <bdi>{frame}</bdi>
                </small>
              )}
              <small>
                Idempotency key: <code>{key}</code>
              </small>
            </div>
            <Ago at={failedAt} />
          </li>
        ))}
        {cancel && (
          <li>
            <Icon name="event" />
            <div>
              Received <b>cancel</b> <By by={cancel.by} />
            </div>
            <Ago at={cancel.at} />
          </li>
        )}
      </ul>
    </Card>
  );
}

function Ago({ at }: { at: number }) {
  return (
    <div class="aside">
      <span>
        <Age since={at} /> ago
      </span>
    </div>
  );
}
