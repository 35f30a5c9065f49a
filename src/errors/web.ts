/** The errors of `chartmesh/web`. */
import { ClusterError } from '../errors.ts';

export class InvalidWebOptionError extends ClusterError {
  readonly code = 'INVALID_WEB_OPTION';
  readonly hint = 'Correct the option of web(), or the rule of expose(), that the message names.';
  readonly reason: string;

  constructor(reason: string) {
    super(`Invalid use of chartmesh/web: ${reason}`);
    this.reason = reason;
  }
}
