/**
 * The stored form of a shortened retention that is in its grace period. Every later release must be
 * able to read it.
 */
import { readFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { sqliteStore } from '../../../src/durable/index.ts';
import { remember } from '../../../src/durable/retention/remembered.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { newFile } from '../../support/sqlite.ts';

const SAMPLE = new URL('../store/retention-1/rows.json', import.meta.url);
const [SINCE, UNTIL, FORMER_MS] = [1_798_574_400_000, 1_798_660_800_000, 7_776_000_000];
const orders = {
  name: 'orders',
  forgetAfterMs: 90,
  keepHistoryMs: 90,
  keepAwake: new Set<string>(),
  statePaths: [],
};
const serves = [{ kind: 'orders', version: 1, forgetAfterMs: FORMER_MS }];
const leases = [{ life: 4_503_599_627_370_497, beat: 12, serves, hasEnded: true }];

describe('the stored sample of a shortened retention', () => {
  test('is left unchanged until its grace period ends, and then the shorter retention applies', async () => {
    const file = newFile();
    const store = await sqliteStore(file).open('default', systemClock);
    onTestFinished(() => store.close());
    const database = openDatabase(file);
    const insert = database.prepare(`insert into chartmesh_history
      values ('default', :kind, :key, 0, 0, :at, cast(:body as blob))`);
    for (const row of JSON.parse(readFileSync(SAMPLE, 'utf8'))) insert.run(row);
    database.close();
    const row = async () => (await store.readRetention(['orders'])).rows[0] ?? expect.unreachable();
    const at = async (now: number) => remember(store, orders, { row: await row(), leases, now });

    const times = { since: SINCE, until: UNTIL };
    expect(await at(UNTIL - 1)).toMatchObject({
      entities: { keepMs: 90, shortening: { ...times, formerMs: null, agreedMs: FORMER_MS } },
      history: { keepMs: 90, shortening: { ...times, formerMs: FORMER_MS } },
    });
    expect(await row()).toMatchObject({ tag: 3, historyMs: FORMER_MS });
    await at(UNTIL);
    expect(await row()).toMatchObject({
      tag: 4,
      historyMs: 90,
      body: '{"entities":{"keepMs":90},"history":{"keepMs":90},"older":["4503599627370497:12"]}',
    });
  });
});
