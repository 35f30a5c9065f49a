/** How many rows the frequent statements read, whatever the planner's statistics say. */
import { expect, test } from 'vitest';
import { CLAIM, GIVE, MARK } from '../../../../src/durable/store/postgres/sql.ts';
import { SETTINGS } from '../../../../src/durable/store/postgres/statement.ts';
import { describePostgres } from '../../../support/postgres-server.ts';
import { keepHistory } from '../changes.ts';
import { newRecord } from '../contract.ts';
import { listByFind } from '../list.ts';
import { LIFE, read, SHARD, usePostgres } from './lab.ts';

const ROWS = 10_000;
const NOW = 2_000_000_000_000;
const TABLES = ['entity', 'once', 'inbox', 'dead', 'history'];

/** Half of the receipts, messages, dead letters and transitions belong to the entity `busy`. */
const fill = (cluster: string) => `
create temporary view rows as
  select '${cluster}' c, 'orders' kind, n, case when n % 2 = 0 then 'busy' else 'o' || n end as key
  from generate_series(1, ${ROWS}) n;
insert into chartmesh_entity (cluster, kind, key, shard, state, since, due, version, tag, body, born)
  select c, kind, 'o' || n, 3, 'open', n, n, 1, n, 'x', 1 from rows;
insert into chartmesh_once select c, kind, key, 'i' || n, '', ${NOW} + n, 'x', 1 from rows;
insert into chartmesh_inbox (cluster, kind, key, shard, body) select c, kind, key, 3, 'x' from rows;
insert into chartmesh_dead select c, kind, key, 1, n, ${NOW} + n, '', '', 'x' from rows;
insert into chartmesh_history select c, kind, key, 1, n, ${NOW} + n, 'x' from rows`;

const each = (statement: (table: string) => string) =>
  TABLES.map((table) => statement(`chartmesh_${table}`)).join(';');

const READ_ROWS = `
select relname, seq_tup_read + (
  select sum(idx_tup_read) from pg_stat_user_indexes i where i.relid = t.relid)
from pg_stat_user_tables t`;

describePostgres('the frequent statements read few rows', () => {
  const lab = usePostgres();

  test.each([
    ['without statistics', [fill('shop')]],
    ['with statistics of empty tables', ['vacuum analyze', fill('shop')]],
    [
      'with statistics of tables that were emptied',
      [
        fill('shop'),
        each((table) => `delete from ${table}`),
        'vacuum (analyze, truncate false)',
        fill('shop'),
      ],
    ],
    ['with statistics of another cluster', [fill('other'), 'vacuum analyze', fill('shop')]],
    ['with true statistics', [fill('shop'), 'vacuum analyze']],
  ])('when PostgreSQL plans them %s', async (_, steps) => {
    const database = await lab.database();
    await (await lab.owned(database)).close();
    await lab.sql(
      database,
      each((table) => `alter table ${table} set (autovacuum_enabled = off)`),
    );
    for (const step of steps) await lab.sql(database, step);
    // A server process has reported its statistics once it has ended.
    const others = `select count(*) from pg_stat_activity where datname = '${database.database}'`;
    const ended = () => expect.poll(() => lab.sql({}, others)).toEqual([['0']]);
    await ended();
    await lab.sql(database, 'select pg_stat_reset()');

    const session = await lab.open(database);
    const busy = await read(session, 'busy', { inbox: 10, once: ['i5000', 'none'] });
    expect([busy.inbox.length, busy.once.length]).toEqual([10, 1]);
    const keys = ['o4001', 'o5001', 'o6001', 'o7001', 'o8001', 'new'];
    const found = await Promise.all(keys.map((key) => read(session, key, { inbox: 10 })));
    const written = found.map(({ tag, inbox }, index) => {
      const ids = inbox.map(({ id }) => id);
      const refused = ids.map((id) => ({ id, at: NOW, reason: 'invalid', error: '' }));
      const changes = {
        was: tag,
        ranOnce: index % 3 === 2 ? [] : ['=next'],
        once: [{ id: 'next', print: '', answer: Buffer.of(1), until: NOW }],
        sent: [{ ...SHARD, key: 'busy', once: null, body: Buffer.of(1) }],
        ...[{ ran: ids }, { refused }, { erases: 1 }][index % 3],
      };
      return session.write(newRecord(LIFE, keys[index] ?? '', changes));
    });
    expect(await Promise.all(written)).toEqual(keys.map(() => true));
    const lone = {
      was: 2_001,
      ranOnce: ['=next'],
      once: [{ id: '=next', print: '', answer: Buffer.of(1), until: NOW + 9 }],
    };
    expect(await session.write(newRecord(LIFE, 'o2001', lone))).toBe(true);
    const due = await session.due([SHARD], NOW, 10);
    const late = { ...SHARD, key: 'o9000', due: 9_000, isUnreadable: false };
    expect([...due, ...(await session.due([SHARD], NOW, 10, late))]).toHaveLength(20);
    expect(await session.waitingKinds()).toEqual([{ kind: 'orders', isParked: false }]);
    const query = { kind: 'orders', isParked: false, shards: [3], after: null, limit: 10 };
    const [oldest] = (await session.waiting(query)).keys;
    expect((await session.waiting({ ...query, afterId: oldest?.id ?? 0 })).keys).toHaveLength(10);
    const from = (oldest?.id ?? 0) + 100;
    const ranges = [
      [from, from],
      [from + 50, Number.MAX_SAFE_INTEGER],
    ] as const;
    expect(await session.peek({ ...query, ranges, withBodies: true })).toHaveLength(10);
    const backlogs = { kind: 'orders', from: 'o9001', maxKeys: 3, maxRows: 10 };
    expect(await session.backlogs(backlogs)).toHaveLength(3);
    const items = { kind: 'orders', key: 'o9001', afterId: 0, limit: 10 };
    expect(await session.items(items)).toHaveLength(1);
    expect(await session.park('orders', [{ shard: 3, key: 'o9001' }])).toBe(1);
    expect(await session.deadLetters('orders', 10)).toHaveLength(10);
    expect(await session.states('orders')).toEqual(['open']);
    expect(await listByFind(session, { kind: 'orders', states: ['open'], limit: 10 })).toHaveLength(
      10,
    );
    expect(await listByFind(session, { kind: 'orders', except: ['paid'], limit: 10 })).toHaveLength(
      10,
    );
    const page = { kind: 'orders', key: 'o3001', after: 0, since: 0, limit: 10, maxBytes: 999 };
    expect(await session.history(page)).toHaveLength(1);
    await keepHistory(session, 'orders', 1);
    expect(await session.clean(NOW, undefined, [['orders', 0]])).toBe(0);
    await session.write(
      newRecord(LIFE, 'busy', { columns: { ...newRecord(LIFE, '').columns, born: 1 } }),
    );
    expect(await session.history({ ...page, key: 'busy', after: 5_000 })).toHaveLength(10);
    expect(await session.clean(NOW + 5)).toBe(3);
    await session.close();

    await ended();
    const counts = await lab.sql(database, READ_ROWS);
    expect(counts.filter(([, rows]) => Number(rows) > 200)).toEqual([]);
    expect(counts).toContainEqual(['chartmesh_entity', expect.toSatisfy((rows) => rows > 40)]);
  });

  test('with plans that were prepared while the tables were empty', async () => {
    const database = await lab.database();
    const session = await lab.owned(database);
    await lab.sql(
      database,
      each((table) => `alter table ${table} set (autovacuum_enabled = off)`),
    );
    await lab.sql(database, 'vacuum analyze');
    const change = async (key: string) => {
      const { tag: was, inbox } = await read(session, key, { inbox: 10, once: ['i5000'] });
      const once = [{ id: 'next', print: '', answer: Buffer.of(1), until: NOW }];
      const sent = [{ ...SHARD, key: 'busy', once: null, body: Buffer.of(1) }];
      const ran = [inbox[0]?.id ?? 0];
      const general = newRecord(LIFE, key, { was, once, sent, ran });
      await session.write(general);
      return session.write(newRecord(LIFE, key, { was: general.tag, once }));
    };
    expect(await change('first')).toBe(true);
    await lab.sql(database, fill('shop'));
    for (const key of ['o4001', 'o5001', 'busy']) expect(await change(key)).toBe(true);
    await session.close();
    const others = `select count(*) from pg_stat_activity where datname = '${database.database}'`;
    await expect.poll(() => lab.sql({}, others)).toEqual([['0']]);
    const counts = await lab.sql(database, READ_ROWS);
    const large = counts.filter(([table]) => TABLES.some((name) => table === `chartmesh_${name}`));
    expect(large.filter(([, rows]) => Number(rows) > 200)).toEqual([]);
    expect(large).toContainEqual(['chartmesh_entity', expect.toSatisfy((rows) => rows > 0)]);
  });

  test.each([
    ['claim', CLAIM],
    ['hand-over', GIVE],
    ['mark', MARK],
  ])('a %s of the shards of 20 kinds processes a few rows per shard', async (_, statement) => {
    const database = await lab.database();
    const session = await lab.open(database);
    const serves = Array.from({ length: 20 }, (_, kind) => ({ kind: `k${kind}`, version: 1 }));
    await session.join(LIFE, 'a', serves, 256);
    const shards = await session.shards();
    await session.close();
    const client = await lab.client(database);
    if (statement === MARK) await client.query(`update chartmesh_shard set life = ${LIFE}`);
    await client.query('begin');
    await client.query(SETTINGS, ['60000', null]);
    const lists = (['kind', 'shard', 'epoch'] as const).map((name) =>
      shards.map((row) => row[name]),
    );
    const values = ['shop', LIFE, ...(statement === MARK ? [] : lists)];
    const { rows } = await client.query(`explain (analyze, format json) ${statement}`, values);
    expect(stepsOf(rows[0]['QUERY PLAN'][0].Plan)).toBeLessThan(10 * shards.length);
    const marked = await client.query('select count(marked)::int from chartmesh_shard');
    expect(marked.rows).toEqual([{ count: 5_120 }]);
  });
});

interface Plan {
  readonly 'Actual Rows': number;
  readonly 'Actual Loops': number;
  readonly Plans?: readonly Plan[];
}

/** The rows that all parts of a plan have produced. */
function stepsOf({ 'Actual Rows': rows, 'Actual Loops': loops, Plans = [] }: Plan): number {
  return Plans.reduce((sum, plan) => sum + stepsOf(plan), rows * loops);
}
