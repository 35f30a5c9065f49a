/**
 * Posts a message within a transaction. In the memory store, the only transactions are the `tx`
 * objects of feed handlers.
 */
import { TransactionError } from '../../../errors/stores.ts';
import { fieldsOf } from '../../../fields.ts';
import type { TransactionRow } from '../letters.ts';
import type { Transaction } from '../transaction.ts';

/**
 * The query that `post` runs to check that its `tx` belongs to the memory store. The memory store's
 * `tx` recognizes this text, and returns a `Receiver` as the only row. A real database executes the
 * query and returns 1, which makes `post` fail with a `TransactionError`.
 */
export const WHICH_STORE = 'select 1 as chartmesh_store';

export interface Receiver {
  readonly id: string;
  /** Buffers the row, which is inserted when the transaction commits. */
  post(row: TransactionRow): void;
}

export async function insertInMemory(
  tx: Transaction,
  id: string,
  row: TransactionRow,
): Promise<void> {
  const { rows } = fieldsOf(await tx.query(WHICH_STORE));
  const receiver = fieldsOf(Array.isArray(rows) ? rows[0] : undefined);
  if (receiver.id !== id || typeof receiver.post !== 'function') {
    throw new TransactionError('other_database');
  }
  receiver.post(row);
}
