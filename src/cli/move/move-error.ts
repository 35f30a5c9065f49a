import { ClusterError } from '../../errors.ts';

/** The move is refused or has failed. Each row is still in one of the two databases. */
export class MoveError extends ClusterError {
  readonly code = 'NOT_MOVED';
  readonly hint: string;

  constructor(message: string, hint: string, options?: ErrorOptions) {
    super(message, options);
    this.hint = hint;
  }
}

/**
 * The error for a run of `move` that finds that another process has changed the stored state of the
 * move.
 */
export function overtaken(): MoveError {
  const hint = 'Wait until the other command ends. If it does not succeed, run this one again.';
  return new MoveError('another run of the command has taken over this move', hint);
}
