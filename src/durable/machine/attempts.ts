/** The rules of a step, which are the same in an entity and in plain XState. */
import { StepError } from '../../errors/steps.ts';
import { fieldsOf } from '../../fields.ts';
import { STEPS } from '../../limits.ts';

export interface StepArgs<TInput> {
  readonly input: TInput;
  /** The same in each attempt and after each crash; new with each entry of the state. */
  readonly key: string;
  /** From 1. */
  readonly attempt: number;
  /** Aborted after `timeoutMs`, and when the machine leaves the state. */
  readonly signal: AbortSignal;
}

/** A step with all its options. */
export interface StepRules {
  run(args: StepArgs<unknown>): PromiseLike<unknown>;
  readonly retries: number;
  readonly minDelayMs: number;
  readonly maxDelayMs: number;
  readonly timeoutMs: number;
  readonly concurrency: number;
}

export interface Timers<TTimer> {
  setTimeout(fire: () => void, delayMs: number): TTimer;
  clearTimeout(timer: TTimer): void;
}

export interface AttemptOwner {
  /** At most one of these two is called, and none after an abort. */
  succeeded(output: unknown): void;
  failed(error: unknown): void;
  /** `run` has settled, which may be long after its time limit or its abort. */
  settled(): void;
}

/** Runs one attempt within its time limit. Returns a function that aborts it. */
export function runAttempt<TTimer>(
  { run, timeoutMs }: StepRules,
  { input, key, attempt }: Omit<StepArgs<unknown>, 'signal'>,
  timers: Timers<TTimer>,
  owner: AttemptOwner,
): () => void {
  const controller = new AbortController();
  let isOver = false;
  const end = (tell: () => void) => {
    if (isOver) return;
    isOver = true;
    timers.clearTimeout(timer);
    tell();
  };
  const timeOut = () => {
    const error = new StepError(key, attempt, 'timeout');
    controller.abort(error);
    owner.failed(error);
  };
  const timer = timers.setTimeout(() => end(timeOut), timeoutMs);
  const settle = (tell: () => void) => {
    owner.settled();
    end(tell);
  };
  new Promise((resolve) => resolve(run({ input, key, attempt, signal: controller.signal }))).then(
    (output) => settle(() => owner.succeeded(output)),
    (error) => settle(() => owner.failed(error)),
  );
  return () => end(() => controller.abort());
}

/** Whether the step ends with this error of that attempt. */
export function isLastError({ retries }: StepRules, attempt: number, error: unknown): boolean {
  return attempt > retries || fieldsOf(error).retryable === false;
}

/** The pause after a failed attempt. `chance`, from 0 to 1, shortens it. */
export function pauseMs({ minDelayMs, maxDelayMs }: StepRules, attempt: number, chance: number) {
  const wholeMs = Math.min(maxDelayMs, minDelayMs * 2 ** (attempt - 1));
  return minDelayMs === 0 ? 0 : Math.max(minDelayMs, wholeMs * (1 - STEPS.jitterShare * chance));
}
