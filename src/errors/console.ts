/** The errors of `chartmesh/console`. */
import { ClusterError } from '../errors.ts';

/** An option of `consoleHandler` is invalid, or its `user` has returned an invalid user. */
export class InvalidConsoleOptionError extends ClusterError {
  readonly code = 'INVALID_CONSOLE_OPTION';
  readonly hint =
    'Correct the option of consoleHandler() that the message names, or the result of its `user` function.';
  /** Which rule is broken. */
  readonly reason: string;

  constructor(reason: string) {
    super(`Invalid use of chartmesh/console: ${reason}`);
    this.reason = reason;
  }
}
