import { ClusterError, preview } from '../errors.ts';

/** An attempt of a halted entity has succeeded, but its machine will never get the output. */
export class OutputDiscardedError extends ClusterError {
  readonly code = 'OUTPUT_DISCARDED';
  readonly hint =
    'The call has taken effect. Look up its idempotency key at the provider, and check whether it took effect twice.';

  constructor(
    call: { readonly path: string; readonly key: string; readonly attempt: number },
    cause: string,
  ) {
    super(
      `Attempt ${call.attempt} of the step ${preview(call.path)} (${call.key}) has succeeded, but its output is discarded, because ${cause}`,
    );
  }
}
