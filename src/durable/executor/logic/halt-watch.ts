/**
 * Connects the `atMostOnce` steps of one running machine with the halts of its entity: finds the
 * step whose error halts the entity, and tells a restored step whether it may be repeated.
 */
import { hadNoEffect } from '../../machine/attempts.ts';
import type { HaltedCall } from '../../record/halted-calls.ts';

/** The halt from which a machine is restored. */
export interface Resumption {
  readonly calls: readonly HaltedCall[];
  /** True if an operator has confirmed the repetition of the calls that have an error. */
  readonly repeats: boolean;
  /** The error of the halt. Missing or null if the entity was not halted. */
  readonly error?: string | null | undefined;
}

export interface HaltingStep {
  readonly path: string;
  readonly hadNoEffect: boolean;
}

export class HaltWatch {
  /** The `atMostOnce` step whose unhandled error has failed the machine; null if there is none. */
  haltingStep: HaltingStep | null = null;
  readonly #resumption: Resumption;
  #lastFailure: { readonly path: string; readonly error: unknown } | null = null;

  constructor(resumption: Resumption = { calls: [], repeats: false }) {
    this.#resumption = resumption;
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
