import { ClusterError } from '../errors.ts';

/** A command has resumed a halted entity, and deleted the equal creations that waited for it. */
export class CreationsDroppedError extends ClusterError {
  readonly code = 'CREATIONS_DROPPED';
  readonly hint =
    'This keeps the same work from running twice. If a further run was intended, call create again once the entity has finished.';
  readonly key: string;
  readonly count: number;

  constructor(key: string, count: number) {
    const what = count === 1 ? '1 waiting creation was' : `${count} waiting creations were`;
    super(`${what} dropped, because the run that an operator is resuming has the same input`);
    this.key = key;
    this.count = count;
  }
}
