/** Formats what `show` prints about a job: a pending cancellation, and its trace. */
import {
  isCancelPending,
  type JobTrace,
  type TracedStep,
  traceOf,
} from '../../inventory/job-trace.ts';
import type { InstanceView } from '../../inventory/view.ts';
import { elapsedText } from '../../support/durations.ts';
import { counted } from '../../support/plurals.ts';
import { quoted } from '../../support/shell.ts';

/** The event that ends a job at once, as it is typed in a shell. */
export const ABORT_EVENT = `'{"type":"cancel","abort":true}'`;

export function pendingCancelLines(id: string, view: InstanceView): readonly string[] {
  if (!isCancelPending(view) || view.halted !== null) return [];
  return [
    'cancelled, but its step had begun, and continues with all its retries',
    `  to abort it, unless the step has atMostOnce: chartmesh send ${quoted(id)} ${ABORT_EVENT}`,
  ];
}

export function traceLines(view: InstanceView, now: number): readonly string[] {
  const trace = traceOf(view);
  if (!trace) return [];
  const ago = (at: number) => `${elapsedText(now - at)} ago`;
  const { createdAt, cancel, steps, earlier } = trace;
  const lines = [
    ...(earlier > 0
      ? [`${counted(earlier, 'earlier step', 'earlier steps')} with a failed attempt: not kept`]
      : []),
    ...steps.flatMap((step) => stepLines(step, ago(step.failedAt))),
    ...(cancel
      ? [`cancel received ${ago(cancel.at)}${cancel.by ? `, from ${cancel.by}` : ''}`]
      : []),
  ];
  const start = createdAt === null ? unknownText(trace) : `created ${ago(createdAt)}`;
  return [`trace: ${start}`, ...lines.map((line) => `  ${line}`)];
}

function unknownText({ cancel, steps }: JobTrace): string {
  const extent = cancel || steps.length > 0 ? 'its start is unknown' : 'unknown';
  return `${extent}, because release 0.7.0 or an earlier one has written this job`;
}

function stepLines(step: TracedStep, when: string): readonly string[] {
  const { name, key, attempts, failedAttempt, error, frame } = step;
  return [
    `${name}: ${counted(attempts, 'attempt', 'attempts')}; idempotency key: ${key}`,
    `  attempt ${failedAttempt} failed ${when}: ${error}`,
    ...(frame === null ? [] : [`  at ${frame}`]),
  ];
}
