import { describe } from 'vitest';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { sqliteStore } from '../../../../src/durable/store/sqlite/sqlite-store.ts';
import { storeContract } from '../contract.ts';

describe('the store on a database in memory', () => {
  describe('passes the store contract:', () => {
    storeContract(async () => sqliteStore(openDatabase(':memory:')));
  });
});
