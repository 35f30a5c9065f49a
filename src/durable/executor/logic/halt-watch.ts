/**
 * Connects the steps of one running machine with the halts of its entity: finds the `atMostOnce`
 * step whose error halts the entity, and tells a restored step what is known of its last attempt.
 */
import type { AbortCause } from '../../../errors/steps.ts';
import { hadNoEffect } from '../../machine/attempts.ts';
import type { HaltedCall } from '../../record/halted-calls.ts';
import type { StepCall } from '../../record/kept-outputs.ts';
import { type OfferedOutput, OutputReplay } from './output-replay.ts';

/** The halt from which a machine is restored. */
export interface Resumption {
  readonly calls: readonly HaltedCall[];
  /** True if an operator has confirmed the repetition of the calls that have an error. */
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
   * Lets the attempt outlive its machine. Unless it is aborted, `ended` gets its output, at once if
   * it already has one.
   */
  detach(ended: (call: StepCall, output: AttemptOutput) => void): DetachedAttempt;
}

export interface DetachedAttempt {
  abort(cause: AbortCause): void;
  /** Lets the attempt's shard move. */
  close(): void;
}

export interface HaltingStep {
  readonly path: string;
  readonly hadNoEffect: boolean;
}

export class HaltWatch {
  /** The `atMostOnce` step whose unhandled error has failed the machine; null if there is none. */
  haltingStep: HaltingStep | null = null;
  /** Null unless the restored record has kept outputs. */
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

  /** XState passes an unhandled error up to the root at once, and unchanged. */
  machineFailed(error: unknown): void {
    const failure = this.#lastFailure;
    if (failure === null || !Object.is(failure.error, error)) return;
    this.haltingStep ??= { path: failure.path, hadNoEffect: hadNoEffect(error) };
  }
}
