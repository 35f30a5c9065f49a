import { onTestFinished } from 'vitest';
import { openDatabase } from '../../../../src/durable/store/sqlite/driver.ts';
import { newFile } from '../../../support/sqlite.ts';

export const add = (n: number) => ({ type: 'add', n }) as const;

export async function open(file = newFile()) {
  const database = openDatabase(file);
  onTestFinished(() => void database.close());
  return database;
}
