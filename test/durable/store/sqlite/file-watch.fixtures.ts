import { expect } from 'vitest';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { LIFE, newFile, ownerOf } from '../../../support/sqlite.ts';
import { newRecord } from '../contract.ts';

export const READ = { kind: 'orders', key: 'a', shard: 3, life: LIFE, was: null };

export const changed = (cause: string, outcome = 'undone') => ({
  code: 'STORE_FAILED',
  reason: 'file_changed',
  outcome,
  retryable: false,
  hint: expect.stringContaining('pass that database to sqliteStore()'),
  cause: { message: expect.stringContaining(cause) },
});

/** A session that has stored the entity `a`. */
export async function running() {
  const file = newFile();
  const session = await ownerOf(sqliteStore(file));
  await session.write(newRecord(LIFE, 'a'));
  return { file, session };
}
