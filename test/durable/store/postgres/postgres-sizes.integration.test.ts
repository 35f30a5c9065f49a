/** Large records, receipts and messages, and the small ones beside them. */
import { randomBytes } from 'node:crypto';
import { expect, test } from 'vitest';
import { describePostgres } from '../../../support/postgres-server.ts';
import { newRecord } from '../contract.ts';
import { LIFE, read, SHARD, usePostgres } from './lab.ts';

const MIB = 1_048_576;

const isSame = (found: Uint8Array | null | undefined, bytes: Buffer) =>
  found instanceof Uint8Array && bytes.equals(found);

/**
 * Repeats a call that has timed out, as a node does. A busy computer may need more than the store's
 * timeout of a second for a statement of several megabytes.
 */
async function despiteTimeouts<Answer>(call: () => Promise<Answer>, tries = 10): Promise<Answer> {
  return call().catch((error) => {
    if (error.reason !== 'timeout' || tries === 1) throw error;
    return despiteTimeouts(call, tries - 1);
  });
}

describePostgres('large reads and writes in PostgreSQL', () => {
  const lab = usePostgres();

  test('a record of 64 MiB is written and read, while small ones overtake it', async () => {
    const session = await lab.owned(await lab.database());
    const body = randomBytes(64 * MIB);
    const ended: string[] = [];
    const noted = <Answer>(name: string, work: Promise<Answer>) =>
      work.finally(() => ended.push(name));
    const large = noted('large write', session.write(newRecord(LIFE, 'large', { body })));
    await noted('small write', session.write(newRecord(LIFE, 'small')));
    expect(await large).toBe(true);
    const found = noted('large read', read(session, 'large'));
    await noted('small read', read(session, 'small'));
    await noted('next read', read(session, 'small'));
    expect(isSame((await found).body, body)).toBe(true);
    expect(ended).toEqual(['small write', 'large write', 'small read', 'next read', 'large read']);
  });

  test('a large read may take longer than a second, but a small one times out', async () => {
    const database = await lab.database();
    const user = await lab.role();
    const body = randomBytes(20 * MIB);
    await (await lab.owned(database)).write(newRecord(LIFE, 'large', { body }));
    // Each reply that carries a body is slow, as it is on a busy machine.
    await lab.sql(
      database,
      `grant all on all tables in schema public to ${user};
       create function public.encode(bytea, text) returns text language sql
         as 'select pg_catalog.encode($1, $2) from pg_sleep(1.2)'`,
    );
    const options = '-c search_path=public,pg_catalog';
    const session = await lab.open({ ...database, user, options });
    expect(isSame((await read(session, 'large')).body, body)).toBe(true);
    await session.write(newRecord(LIFE, 'small'));
    await expect(read(session, 'small')).rejects.toMatchObject({ reason: 'timeout' });
  });

  test('concurrent reads return records, receipts and messages of every size intact', async () => {
    const session = await lab.owned(await lab.database());
    const sizes = [...Array<number>(200).fill(20_000), 0, 262_144, 262_145, 3 * MIB];
    const bodies = sizes.map((size) => randomBytes(size));
    const small = Buffer.of(1);
    const partsOf = (bytes: Buffer, at: number) =>
      [0, 1, 2].map((part) => (part === at % 3 || at >= 200 ? bytes : small));
    const written = bodies.map((bytes, at) => {
      const [body = small, answer = small, message = small] = partsOf(bytes, at);
      const once = [{ id: 'i', print: '', until: 1, answer }];
      const sent = [{ ...SHARD, key: `k${at}`, once: null, body: message }];
      const record = newRecord(LIFE, `k${at}`, { body, once, sent });
      return despiteTimeouts(() => session.write(record));
    });
    await Promise.all(written);
    const areWhole = bodies.map(async (bytes, at) => {
      const { body, once, inbox } = await despiteTimeouts(() =>
        read(session, `k${at}`, { once: ['i'], inbox: 5 }),
      );
      const found = [body, once[0]?.answer, inbox[0]?.body];
      return partsOf(bytes, at).every((part, index) => isSame(found[index], part));
    });
    expect(await Promise.all(areWhole)).toEqual(sizes.map(() => true));
  });

  test('one write sends 50,000 messages, and one consumes them', async () => {
    const database = await lab.database();
    const session = await lab.owned(database);
    const sent = Array.from({ length: 50_000 }, (_, n) => {
      return { ...SHARD, key: 'b', once: null, body: Buffer.from(`${n + 1}`) };
    });
    expect(await session.write(newRecord(LIFE, 'a', { sent }))).toBe(true);
    const inOrder = "select count(*) from chartmesh_inbox where encode(body, 'escape') = id::text";
    expect(await lab.sql(database, inOrder)).toEqual([['50000']]);
    const ran = sent.map((_, n) => n + 1);
    expect(await session.write(newRecord(LIFE, 'b', { ran }))).toBe(true);
    expect(await session.waitingKinds()).toEqual([]);
  });

  test('erasing an entity deletes part of a long history, and `clean` deletes the rest', async () => {
    const database = await lab.database();
    const session = await lab.owned(database);
    await lab.sql(
      database,
      `insert into chartmesh_history select 'shop', 'orders', 'a', born, n, 1, 'x'
       from generate_series(1, 2500) n, unnest('{5, 6}'::int[]) born`,
    );
    const removal = newRecord(LIFE, 'a', { erases: 5 });
    await session.write(removal);
    const next = { was: removal.tag, columns: { ...removal.columns, born: 6 } };
    await session.write(newRecord(LIFE, 'a', next));
    expect([await session.clean(0), await session.clean(0)]).toEqual([1_000, 500]);
    const left = 'select born, count(*) from chartmesh_history group by born';
    expect(await lab.sql(database, left)).toEqual([['6', '2500']]);
    expect(await lab.sql(database, 'table chartmesh_erase')).toEqual([]);
  });
});
