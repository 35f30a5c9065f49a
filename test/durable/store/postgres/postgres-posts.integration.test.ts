/** Posts that share a statement. */
import { expect, test } from 'vitest';
import { describePostgres } from '../../../support/postgres-server.ts';
import { SHARD, usePostgres } from './lab.ts';

const post = (key: string, callId: string, body: string | Buffer = callId) => {
  return { ...SHARD, key, callId, once: null, body: Buffer.from(body), until: 2e12 };
};
const BODIES = "select key || ' ' || encode(body, 'escape') from chartmesh_inbox order by id";
/** Rows of one statement have the same transaction id. */
const SIZES = 'select count(*)::integer from chartmesh_inbox group by xmin::text order by min(id)';

describePostgres('concurrent posts to the inbox in PostgreSQL', () => {
  const lab = usePostgres();
  const open = async (through = {}) => {
    const database = await lab.database();
    const session = await lab.open({ ...database, ...through });
    return { session, sql: async (text: string) => (await lab.sql(database, text)).flat() };
  };

  test('share a statement, in call order, and a retry among them inserts nothing', async () => {
    const { session, sql } = await open();
    await session.post(post('b', 'old'));
    const calls = ['b z', 'b old', 'a old', 'b y', 'b z', 'c z'].map((call) => call.split(' '));
    await Promise.all(calls.map(([key = '', id = '']) => session.post(post(key, id))));
    expect(await sql(BODIES)).toEqual(['b old', 'b z', 'a old', 'b y', 'c z']);
    expect(await sql(SIZES)).toEqual([1, 4]);
  });

  test('whose reply is lost are stored once, whichever batch their retries join', async () => {
    const relay = await lab.relay();
    const { session, sql } = await open(relay.options);
    const postAll = (keys: string) =>
      Promise.allSettled([...keys].map((key) => session.post(post(key, 'call'))));
    await postAll('a');
    relay.isSilent = true;
    const lost = postAll('bc');
    await expect.poll(() => sql(BODIES)).toHaveLength(3);
    relay.cut();
    relay.isSilent = false;
    expect(await lost).toMatchObject(Array(2).fill({ reason: { outcome: 'unknown' } }));
    await expect.poll(() => postAll('cdb')).toMatchObject(Array(3).fill({ status: 'fulfilled' }));
    expect(await sql(BODIES)).toEqual(['a call', 'b call', 'c call', 'd call']);
  });

  test('succeed even if the database refuses one of them', async () => {
    const { session, sql } = await open();
    await sql("alter table chartmesh_inbox add check (key <> 'b')");
    const posts = [...'abcd'].map((key) => session.post(post(key, 'call')));
    const outcomes = await Promise.all(posts.map((each) => each.catch(({ reason }) => reason)));
    expect(outcomes).toEqual([undefined, 'refused', undefined, undefined]);
    expect(await sql(BODIES)).toEqual(['a call', 'c call', 'd call']);
    expect(await sql('select key from chartmesh_once order by key')).toEqual(['a', 'c', 'd']);
  });

  test.each([
    ['rows', 501, 1, [500, 1]],
    ['bytes', 9, 1_000_000, [8, 1]],
  ])('are split at the limit of %s', async (_, length, bytes, sizes) => {
    const { session, sql } = await open();
    const rows = Array.from({ length }, (_, n) => post(`${n}`, 'call', Buffer.alloc(bytes)));
    await Promise.all(rows.map((row) => session.post(row)));
    expect(await sql(SIZES)).toEqual(sizes);
  });
});
