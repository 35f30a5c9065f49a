/**
 * Maintains a job's trace: a short record of its failed steps and its cancellation, which is stored
 * with the job. Secrets are redacted from it, and its size is limited.
 */

import { applicationFrameOf } from '../../../errors/application-frame.ts';
import { explainedText, isError, textOf } from '../../../errors/short-text.ts';
import { fieldsOf } from '../../../fields.ts';
import type { FailedAttempt } from '../../../inspect/events.ts';
import type { JobTrace, TracedStep } from '../../../inventory/job-trace.ts';
import { redactedSender, redactedText } from '../../../redaction/redacted-text.ts';
import { type IsSecret, withoutQuoted } from '../../../redaction/redaction.ts';

const MAX_STEPS = 5;
/**
 * The size limits of the trace's fields, in UTF-8 bytes. `steps` limits all steps together, and is
 * large enough for one step whose strings all have their maximum length.
 */
const MAX_BYTES = { steps: 1_850, by: 100, name: 100, key: 1_030, error: 500, frame: 160 };
/** An upper bound for the numbers and headers of one encoded step. */
const STEP_OVERHEAD_BYTES = 40;
/** Older errors are shortened to this size before a step is dropped. */
const OLD_ERROR_BYTES = 100;

export type TracedFailure = Pick<FailedAttempt, 'step' | 'key' | 'attempt' | 'error'>;

export class JobTracer {
  trace: JobTrace;
  readonly #isSecret: IsSecret;

  constructor(trace: JobTrace, isSecret: IsSecret) {
    this.trace = trace;
    this.#isSecret = isSecret;
  }

  cancelled(at: number, sender: string | null): void {
    const by = sender && withStart(redactedSender(sender, this.#isSecret), MAX_BYTES.by);
    this.trace = { ...this.trace, cancel: { at, by } };
  }

  /**
   * Records a failed attempt. `secrets` are the job's secret values. They must be hidden now,
   * because the step's input is gone later, and a shortened secret would not be recognized.
   */
  failed({ step, key, attempt, error }: TracedFailure, at: number, secrets: readonly string[]) {
    const hide = (text: string) => redactedText(withoutQuoted(text, secrets), this.#isSecret);
    const frame = applicationFrameOf(error);
    const added: TracedStep = {
      ...identityOf(step, key),
      attempts: attempt,
      failedAttempt: attempt,
      failedAt: at,
      error: withStart(explainedText(error, prefixOf(error), hide), MAX_BYTES.error),
      frame: frame && withEnd(hide(frame), MAX_BYTES.frame),
    };
    const all = [...this.trace.steps.filter((each) => !isSameStep(each, added)), added];
    const steps = fitted(all);
    this.trace = { ...this.trace, steps, earlier: this.trace.earlier + all.length - steps.length };
  }

  /** Updates the number of attempts of a step that is in the trace. */
  countAttempts(name: string, key: string, attempts: number): void {
    const counted = identityOf(name, key);
    const steps = this.trace.steps.map((step) =>
      isSameStep(step, counted)
        ? { ...step, attempts: Math.max(attempts, step.failedAttempt) }
        : step,
    );
    this.trace = { ...this.trace, steps };
  }
}

type Identity = Pick<TracedStep, 'name' | 'key'>;

function identityOf(name: string, key: string): Identity {
  return { name: withStart(name, MAX_BYTES.name), key: withStart(key, MAX_BYTES.key) };
}

function isSameStep(a: Identity, b: Identity): boolean {
  return a.name === b.name && a.key === b.key;
}

/** The name of an error's class, such as `TypeError`. */
function prefixOf(error: unknown): string {
  try {
    return isError(error) ? textOf(fieldsOf(error).name) : '';
  } catch {
    return '';
  }
}

/** The latest steps that fit into the trace. */
function fitted(all: readonly TracedStep[]): readonly TracedStep[] {
  let steps = all.slice(-MAX_STEPS);
  if (bytesOf(steps) <= MAX_BYTES.steps) return steps;
  steps = steps.map((step) =>
    step === all.at(-1) ? step : { ...step, error: withStart(step.error, OLD_ERROR_BYTES) },
  );
  while (steps.length > 1 && bytesOf(steps) > MAX_BYTES.steps) steps.shift();
  return steps;
}

function bytesOf(steps: readonly TracedStep[]): number {
  const texts = steps.map(({ name, key, error, frame }) => name + key + error + (frame ?? ''));
  return Buffer.byteLength(texts.join('')) + steps.length * STEP_OVERHEAD_BYTES;
}

const ELLIPSIS = '...';

/** Shortens a string to `maxBytes`, and keeps its start. */
function withStart(text: string, maxBytes: number): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= maxBytes) return bytes.toString();
  // A character that is cut in two decodes as U+FFFD.
  const start = bytes.toString('utf8', 0, maxBytes - ELLIPSIS.length);
  return start.replace(/\uFFFD$/, '') + ELLIPSIS;
}

/** Shortens a string to `maxBytes`, and keeps its end, where a frame has its file and line. */
function withEnd(text: string, maxBytes: number): string {
  const bytes = Buffer.from(text);
  if (bytes.length <= maxBytes) return bytes.toString();
  const end = bytes.toString('utf8', bytes.length - maxBytes + ELLIPSIS.length);
  return ELLIPSIS + end.replace(/^\uFFFD+/, '');
}
