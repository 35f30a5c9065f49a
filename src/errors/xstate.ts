import { type Cause, ClusterError } from '../errors.ts';

/**
 * chartmesh cannot work with this version of XState. An import of chartmesh throws it if XState 6
 * is installed, and so does a function that gets a behavior or an actor of XState 6. `defineKind`
 * and `entities` throw it if a private part of XState, which entities rely on, behaves differently.
 */
export class UnsupportedXStateError extends ClusterError {
  readonly code = 'UNSUPPORTED_XSTATE';
  readonly hint =
    '`npm ls xstate` shows the installed versions. Run `npm install xstate@5`. If that version ' +
    'is refused too, install xstate@5.33, or a later chartmesh.';
  /**
   * Names the object or package that has an unsupported version, or the part of XState that behaves
   * differently.
   */
  readonly reason: string;

  constructor(reason: string, options?: Cause) {
    super(`This version of XState is not supported: ${reason}`, options);
    this.reason = reason;
  }
}

/** Ends each message about another release of XState. */
export const NEEDS_XSTATE_5 =
  'chartmesh needs XState 5, version 5.33 or later (`npm install xstate@5`)';
