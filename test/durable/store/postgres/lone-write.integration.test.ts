import { expect, test } from 'vitest';
import type { WriteRequest } from '../../../../src/durable/store/entity-store.ts';
import { loneStatement } from '../../../../src/durable/store/postgres/lone-write.ts';
import { postgresStore } from '../../../../src/durable/store/postgres/postgres-store.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { newMessage, newRecord } from '../contract.ts';
import { batching, LIFE, usePostgres } from './lab.ts';

const entry = { seq: 1, at: 5, body: Uint8Array.of(9, 0, 92).subarray(1) };
const receipt = { id: '=pay', print: 'p', answer: new Uint8Array(), until: 2_000_000_000_000.75 };
const value = { field: 'customer', value: '"O\'Hara"' };
const PARTS = [
  { history: [entry] },
  { index: { added: [value, { field: 'city', value: '1' }], removed: [] } },
  { once: [receipt] },
  { ranOnce: ['=pay'] },
];
const COMBINATIONS = PARTS.reduce<Partial<WriteRequest>[]>(
  (all, part) => all.flatMap((others) => [others, { ...others, ...part }]),
  [{ due: 1_234.5 }],
);

test('ordinary lone writes use one of only 32 SQL strings', () => {
  const texts = [null, 1, 2].flatMap((was) =>
    COMBINATIONS.map(
      (parts) => loneStatement('shop', newRecord(LIFE, 'a', { ...parts, was }))?.text,
    ),
  );
  expect(texts).not.toContain(undefined);
  expect(new Set(texts).size).toBe(32);
});

test.for<Partial<WriteRequest>>([
  { sent: [newMessage('b', 'x')] },
  { ran: [1] },
  { refused: [{ id: 1, at: 1, reason: 'invalid', error: '' }] },
  { consumed: [{ id: 1, at: 1 }] },
  { once: [receipt, receipt] },
  { history: [entry, entry] },
  { index: { added: [], removed: [value] } },
  { erases: 0 },
  { erasesHistory: true },
  { notesShape: true },
])('a write with %o needs the general batch statement', (parts) => {
  expect(loneStatement('shop', newRecord(LIFE, 'a', parts))).toBeNull();
});

describePostgres('the statements for a lone write and for a batch', () => {
  const lab = usePostgres();

  async function rowsAfterWrites(isBatched: boolean) {
    const database = await lab.database();
    const store = postgresStore(lab.pool(database));
    const session = await lab.owned(isBatched ? batching(store) : store);
    await lab.sql(
      database,
      `create table sent (is_batch boolean);
       create function note() returns trigger language plpgsql as $$
         begin insert into sent values (current_query() like '%ordinality%'); return new; end $$;
       create trigger note after insert or update on chartmesh_entity for each row execute function note()`,
    );
    for (const [at, parts] of COMBINATIONS.entries()) {
      const write = (key: string, changes: Partial<WriteRequest>) =>
        session.write(newRecord(LIFE, `${key}${at}`, { tag: 1, ...changes }));
      expect({
        insert: await write('inserted', parts),
        update:
          (await write('updated', {})) && (await write('updated', { ...parts, was: 1, tag: 2 })),
        plain: await write('kept', {}),
        existing: await write('kept', { ...parts, tag: 2 }),
        staleTag: await write('kept', { ...parts, was: 9, tag: 2 }),
        staleLease: await write('kept', { ...parts, was: 1, tag: 2, life: 8 }),
        foreignInsert: await write('missing', { ...parts, life: 8 }),
      }).toEqual({
        insert: true,
        update: true,
        plain: true,
        existing: false,
        staleTag: false,
        staleLease: false,
        foreignInsert: false,
      });
    }
    expect(await lab.sql(database, 'select distinct is_batch from sent')).toEqual([[isBatched]]);
    return Promise.all(
      ['entity', 'history', 'field', 'once'].map((table) =>
        lab.sql(
          database,
          `select t::text from chartmesh_${table} t where key ~ '^[a-z]+[0-9]+$' order by 1`,
        ),
      ),
    );
  }

  test('store the same rows, and nothing for a stale writer', async () => {
    const lone = await rowsAfterWrites(false);
    expect(lone.map(({ length }) => length)).toEqual([48, 16, 32, 16]);
    expect(await rowsAfterWrites(true)).toEqual(lone);
  });
});
