import { ClusterError } from '../errors.ts';
import { counted } from '../support/plurals.ts';

/**
 * An operator has resumed a halted entity. Calls of `create` with the same key and input were
 * waiting for that entity to finish, and were dropped so that the same work does not run twice.
 */
export class CreationsDroppedError extends ClusterError {
  readonly code = 'CREATIONS_DROPPED';
  readonly hint =
    'This keeps the same work from running twice. If a further run was intended, call create again once the entity has finished.';
  readonly key: string;
  readonly count: number;

  constructor(key: string, count: number) {
    const what = counted(count, 'waiting creation was', 'waiting creations were');
    super(`${what} dropped, because the run that an operator is resuming has the same input`);
    this.key = key;
    this.count = count;
  }
}
