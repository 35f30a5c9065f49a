import { type Cause, ClusterError } from '../errors.ts';

/** A private part of the installed XState, which entities rely on, behaves differently. */
export class UnsupportedXStateError extends ClusterError {
  readonly code = 'UNSUPPORTED_XSTATE';
  readonly hint =
    '`npm ls xstate` shows the installed version. Install xstate 5.33, or a later chartmesh.';
  /** The part of XState that behaves differently. */
  readonly reason: string;

  constructor(reason: string, options?: Cause) {
    super(`This version of XState is not supported by chartmesh/durable: ${reason}`, options);
    this.reason = reason;
  }
}
