/**
 * Passes information about halts to and from the steps of one running machine. It finds the
 * `atMostOnce` step whose error halts the entity. After a halt, it tells each restored step what is
 * known about that step's last attempt.
 */
import type { AbortCause } from '../../../errors/steps.ts';
import { hadNoEffect } from '../../machine/attempts.ts';
import type { HaltedCall } from '../../record/halted-calls.ts';
import type { StepCall } from '../../record/kept-outputs.ts';
import { type OfferedOutput, OutputReplay } from './output-replay.ts';

/** What a restored machine knows about the halt from which it is being resumed. */
export interface Resumption {
  readonly calls: readonly HaltedCall[];
  /**
   * True if an operator has agreed to repeat those `calls` that have an `error`, whose outcome is
   * unknown.
   */
  readonly repeats: boolean;
  /** The error of the halt. Missing or null if the entity was not halted. */
  readonly error?: string | null | undefined;
  readonly outputs?: readonly OfferedOutput[] | undefined;
}

/** The encoded output of an attempt that has ended. It is `none` after an error or an abort. */
export type AttemptOutput = Uint8Array | 'unstorable' | 'none';

/** An attempt that has started, and whose outcome is not stored. */
export interface OpenAttempt {
  /**
   * Lets the attempt keep running after its machine is discarded. Unless the attempt is aborted,
   * `ended` is called with its output, immediately if it has already finished.
   */
  detach(ended: (call: StepCall, output: AttemptOutput) => void): DetachedAttempt;
}

export interface DetachedAttempt {
  abort(cause: AbortCause): void;
  /** Stops the attempt from blocking a move of its shard to another node. */
  close(): void;
}

export interface HaltingStep {
  readonly path: string;
  readonly hadNoEffect: boolean;
}

export class HaltWatch {
  /** The `atMostOnce` step whose unhandled error has failed the machine; null if there is none. */
  haltingStep: HaltingStep | null = null;
  /**
   * Gives restored steps the outputs that were kept when the entity halted. Null if there are none.
   */
  readonly replay: OutputReplay | null;
  readonly #resumption: Resumption;
  #lastFailure: { readonly path: string; readonly error: unknown } | null = null;

  constructor(resumption: Resumption = { calls: [], repeats: false }) {
    this.#resumption = resumption;
    this.replay = resumption.outputs ? new OutputReplay(resumption.outputs) : null;
  }

  get haltError(): string | null {
    return this.#resumption.error ?? null;
  }

  /** Whether the restored step may start an attempt, although the record has an earlier one. */
  mayRepeat(path: string): boolean {
    const error = this.errorOf(path);
    return error === null || (error !== undefined && this.#resumption.repeats);
  }

  /** The step's `HaltedCall.error`. Undefined if nothing is known about the step. */
  errorOf(path: string): string | null | undefined {
    return this.#resumption.calls.find((call) => call.path === path)?.error;
  }

  stepFailed(path: string, error: unknown): void {
    this.#lastFailure = { path, error };
  }

  /**
   * Called when the root machine fails, to check whether a step's error was the cause. Comparing it
   * with the last step failure is enough, because XState passes an unhandled error up to the root
   * immediately and unchanged.
   */
  machineFailed(error: unknown): void {
    const failure = this.#lastFailure;
    if (failure === null || !Object.is(failure.error, error)) return;
    this.haltingStep ??= { path: failure.path, hadNoEffect: hadNoEffect(error) };
  }
}
