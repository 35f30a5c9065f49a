/**
 * The trace of a job: when it was created, who cancelled it, and which steps have had a failed
 * attempt. It is only shown to operators, and is unrelated to the traces of OpenTelemetry.
 * docs/internals/formats.md specifies its stored form.
 */
import { type JobTrace, type TracedStep, UNKNOWN_TRACE } from '../../inventory/job-trace.ts';

type StepParts = readonly [
  name: string,
  key: string,
  attempts: number,
  failedAttempt: number,
  failedAt: number,
  error: string,
  frame: string | null,
];

/** Most jobs have nothing but the time of their creation, which is then stored alone. */
export type TraceParts =
  | number
  | readonly [
      createdAt: number | null,
      cancel: readonly [at: number, by: string | null] | null,
      steps: readonly StepParts[],
      earlier: number,
    ];

export function newTrace(createdAt: number): JobTrace {
  return { createdAt, cancel: null, steps: UNKNOWN_TRACE.steps, earlier: 0 };
}

export function traceParts({ createdAt, cancel, steps, earlier }: JobTrace): TraceParts {
  if (createdAt !== null && cancel === null && steps.length === 0) return createdAt;
  return [createdAt, cancel && [cancel.at, cancel.by], steps.map(stepParts), earlier];
}

export function traceIn(parts: TraceParts): JobTrace {
  if (typeof parts === 'number') return newTrace(parts);
  const [createdAt, cancel, steps, earlier] = parts;
  return {
    createdAt,
    cancel: cancel && { at: cancel[0], by: cancel[1] },
    steps: steps.map(stepIn),
    earlier,
  };
}

function stepParts(step: TracedStep): StepParts {
  const { name, key, attempts, failedAttempt, failedAt, error, frame } = step;
  return [name, key, attempts, failedAttempt, failedAt, error, frame];
}

function stepIn(parts: StepParts): TracedStep {
  const [name, key, attempts, failedAttempt, failedAt, error, frame] = parts;
  return { name, key, attempts, failedAttempt, failedAt, error, frame };
}

/**
 * Returns the trace of a job that may be halted. A halt keeps the last good record, whose trace
 * (`stored`) lacks the attempt that has halted the job. So until the next record is written, the
 * envelope holds the trace as of the halt (`atHalt`). Only the steps are taken from `atHalt`,
 * because a `cancel` that was not stored before the halt has had no effect.
 */
export function traceAfterHalt(
  stored: JobTrace | undefined,
  atHalt: TraceParts | undefined,
): JobTrace | undefined {
  if (atHalt === undefined) return stored;
  const { steps, earlier } = traceIn(atHalt);
  return { ...(stored ?? UNKNOWN_TRACE), steps, earlier };
}
