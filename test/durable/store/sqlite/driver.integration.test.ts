import { describe } from 'vitest';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { describeSqlite } from '../../../support/sqlite.ts';
import { storeContract } from '../contract.ts';

describeSqlite('the store on a database in memory', () => {
  describe('passes the store contract:', () => {
    storeContract(async () => sqliteStore(openDatabase(':memory:')));
  });
});
