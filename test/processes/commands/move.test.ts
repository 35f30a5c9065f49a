/**
 * `chartmesh move` between real databases. `test/compatibility/move.test.ts` tests killing the
 * command in the middle of a move.
 */
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { roughly } from '../../../src/cli/move/estimate.ts';
import { PostgresDatabase } from '../../../src/cli/move/postgres-database.ts';
import {
  defineKind,
  entities,
  limits,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { cron, limit, step } from '../../../src/machine.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';
import { openWebhooks } from '../../support/webhook-queue.ts';

const orderKind = defineKind({
  name: 'orders',
  machine: createMachine({
    context: { cents: 0 },
    on: {
      pay: { actions: assign({ cents: ({ context, event }) => context.cents + event.cents }) },
    },
  }),
  input: () => undefined,
  history: { keepMs: 3_600_000 },
  index: { cents: ({ context }) => context.cents },
});

/** Resolves to the cents of the order after the payment. */
async function pay(store: EntityStore, cents: number) {
  const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
  try {
    const orders = entities(cluster, orderKind);
    await orders.started;
    await orders.get('o-1').ask({ type: 'pay', cents }, { once: `pay ${cents}` });
    return (await orders.get('o-1').snapshot())?.context.cents;
  } finally {
    await cluster.stop();
  }
}

describePostgres('`chartmesh move`, which moves a kind to another database:', () => {
  let server: PostgresServer;
  let schemas = 0;
  beforeAll(async () => {
    server = await PostgresServer.start();
  });
  afterAll(() => server.stop());

  async function newDatabase() {
    schemas += 1;
    const schema = `Move${schemas}`;
    const connectionString = `postgres://test@/postgres?host=${server.options.host}`;
    const pool = new pg.Pool({ connectionString, options: `-c search_path="${schema}"` });
    onTestFinished(() => pool.end());
    const store = postgresStore(pool, { schema });
    // Under another name, the new tables cause no warning about the schemas of earlier tests.
    await (await store.open('setup', systemClock)).close();
    const session = await store.open('default', systemClock);
    onTestFinished(() => session.close());
    const rows = async (text: string) => (await pool.query({ text, rowMode: 'array' })).rows;
    return { url: `${connectionString}&schema=${schema}`, store, session, pool, rows };
  }

  /** A source with one order of 5 cents, and an empty target. */
  async function pair() {
    const [from, to] = [await newDatabase(), await newDatabase()];
    await pay(from.store, 5);
    return { from, to };
  }

  const move = (from: { url: string }, to: { url: string }, ...flags: string[]) =>
    callProgram(['move', 'orders', '--store', from.url, '--to', to.url, '--yes', ...flags]);
  const refusal = (text: string, code = 1) => ({ code, stderr: expect.stringContaining(text) });
  const spoil = (table: string, change: string) => `
    create function spoil() returns trigger language plpgsql as $$ begin ${change}; end $$;
    create trigger spoil before ${table} for each row execute function spoil()`;

  test('without `--yes`, the command moves nothing, and warns that `tx` will belong to the new database', async () => {
    const { from, to } = await pair();
    expect(
      await callProgram(['move', 'orders', '--to', to.url], { CHARTMESH_STORE: from.url }),
    ).toMatchObject(
      refusal('The `tx` of its posts and of its feed handlers will belong to the new database.', 2),
    );
    expect(await pay(from.store, 7)).toBe(12);
  });

  test('a queue keeps its items, pauses and blocks through `copy`, `check` and `move`', async () => {
    const [file, from, to] = [newFile(), await newDatabase(), await newDatabase()];
    const before = await openWebhooks(sqliteStore(file));
    await before.hooks.pause('globex');
    await before.add('globex', 2);
    await before.block('acme', 2);
    await before.cluster.stop();
    const url = `${from.url}Copy`;
    const module = fileURLToPath(new URL('../../cli/webhook-kind.mjs', import.meta.url));
    for (const words of [
      ['copy', file, url],
      ['check', module, '--store', url, '--require-entities'],
      ['move', 'webhooks.queue', '--store', url, '--to', to.url, '--yes'],
    ]) {
      expect(await callProgram(words), words[0]).toMatchObject({ code: 0 });
    }
    const { receiver, cli } = await openWebhooks(to.store);
    expect((await cli('items', 'webhooks')).stdout).toMatch(
      /globex +2 .*paused\n.*acme +2 .*blocked/,
    );
    receiver.isRepaired = true;
    for (const key of ['acme', 'globex']) await cli('resume', `webhooks/${key}`);
    await expect
      .poll(() => receiver.delivered)
      .toEqual(['acme 0', 'acme 1', 'globex 0', 'globex 1']);
  });

  test('the paused scheduler of a kind moves with the kind, even if the move is interrupted and repeated', async () => {
    const [from, to] = [await newDatabase(), await newDatabase()];
    const kind = defineKind({
      name: 'orders',
      machine: createMachine({}),
      schedule: cron('0 3 29 2 *', 'UTC'),
    });
    const tell = async (store: EntityStore, type: string) => {
      const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
      await entities(cluster, kind).started;
      await entities(cluster, { name: 'orders.schedule' }).get('main').ask({ type });
      await cluster.stop();
    };
    await tell(from.store, 'pause');
    await to.pool.query(spoil('insert on chartmesh_entity', "raise 'full'"));
    expect(await move(from, to)).toMatchObject(refusal('run the command again'));
    await to.pool.query('drop trigger spoil on chartmesh_entity');
    for (const _ of ['finishes', 'repeats'])
      expect(await move(from, to)).toMatchObject({ code: 0 });
    const rows = 'select kind, state from chartmesh_entity';
    expect([await from.rows(rows), await to.rows(rows)]).toEqual([
      [],
      [['orders.schedule', 'paused']],
    ]);
    await tell(to.store, 'resume');
  });

  test('the plan estimates the downtime from the rows of the kind', async () => {
    const { from, to } = await pair();
    await from.rows(`insert into chartmesh_dead select 'default', 'orders', 'k', 1, n, 0, 'threw', '', 'd'
      from generate_series(1, 1200) n`);
    expect(
      await callProgram(['move', 'orders', '--store', from.url, '--to', to.url]),
    ).toMatchObject({
      stderr: expect.stringMatching(/It has 1,?20\d rows, .* takes less than a minute by estimate/),
    });
    expect([20_000, 70_000, 850_000, 9_000_000].map(roughly)).toEqual([
      'less than a minute',
      'about a minute',
      'about 14 minutes',
      'about 3 hours',
    ]);
  });

  test('a kind moves with its receipts, is refused in the source, and can move back', async () => {
    const { from, to } = await pair();
    expect((await move(from, to)).stdout).toContain(
      `postgresStore(url, { schema: "Move${schemas}" })`,
    );
    await expect(pay(from.store, 1)).rejects.toMatchObject({
      code: 'STORE_SETUP',
      reason: 'moved',
    });
    expect(await pay(to.store, 5)).toBe(5);
    expect(await pay(to.store, 7)).toBe(12);
    expect(await move(from, await newDatabase())).toMatchObject(refusal('"orders" has moved to'));
    const epochs = async ({ session }: typeof from) => (await session.shards()).map((s) => s.epoch);
    await to.rows('update chartmesh_shard set epoch = 70, marked = 70');
    expect(await move(to, from)).toMatchObject({ code: 0 });
    // A running node would report lower epochs as lost commits.
    expect(Math.min(...(await epochs(from)))).toBeGreaterThan(70);
    expect(await pay(from.store, 7)).toBe(12);
    await expect(pay(to.store, 1)).rejects.toMatchObject({ reason: 'moved' });
  });

  test('the source store refuses a node’s claim on a shard of a kind that has moved', async () => {
    const file = newFile();
    await pay(sqliteStore(file), 5);
    const { from } = await pair();
    for (const source of [from, { url: file, store: sqliteStore(file) }]) {
      await move(source, await newDatabase());
      const session = await source.store.open('default', systemClock);
      onTestFinished(() => session.close());
      const kinds = ['orders', 'bills'];
      await session.join(
        7,
        'n',
        kinds.map((kind) => ({ kind, version: 1 })),
        1,
      );
      const shards = kinds.map((kind) => ({ kind, shard: 0, epoch: 0 }));
      expect(await session.claim(7, shards)).toEqual([{ kind: 'bills', shard: 0, epoch: 1 }]);
      expect(await session.shards()).toMatchObject([{ kind: 'bills' }]);
    }
  });

  test('wrong arguments and unsuitable targets are refused, and the kind stays usable in the source', async () => {
    const { from, to } = await pair();
    expect(await move(from, from)).toMatchObject(refusal('the target is the source'));
    expect(await move(from, { url: 'orders.db' })).toMatchObject(
      refusal('--to takes postgres:', 2),
    );
    expect(await move(from, to, '--cluster-name=x')).toMatchObject(refusal('has no kind "orders"'));
    expect(await move(from, to, '--cancel')).toMatchObject(refusal('no move of "orders"', 0));
    await pay(to.store, 1);
    expect(await move(from, to)).toMatchObject(refusal('already has the kind "orders"'));
    const staging = await newDatabase();
    await (await staging.store.open('default', systemClock, { environment: 'staging' })).close();
    expect(await move(from, staging)).toMatchObject(refusal('the environment "staging"'));
    expect([await pay(from.store, 7), await pay(to.store, 2)]).toEqual([12, 3]);
  });

  test('the target refuses nodes without a secret if the source does', async () => {
    const { from, to } = await pair();
    await (await from.store.open('default', systemClock, { isAuthenticated: true })).close();
    expect(await move(from, to)).toMatchObject({ code: 0 });
    await expect(pay(to.store, 1)).rejects.toThrow('this node has neither');
  });

  test('a database role that cannot read the sequence of the inbox is refused before the move begins', async () => {
    const { from, to } = await pair();
    const schema = `"Move${schemas - 1}"`;
    await from.rows(`create role node login; grant usage on schema ${schema} to node;
      grant select, insert, update, delete on all tables in schema ${schema} to node`);
    expect(await move({ url: from.url.replace('test@', 'node@') }, to)).toMatchObject(
      refusal('permission denied for sequence chartmesh_inbox_id_seq'),
    );
    expect(await pay(from.store, 7)).toBe(12);
  });

  test('if the target alters a copied row, the move fails before anything is deleted, and `--cancel` undoes it', async () => {
    const { from, to } = await pair();
    await to.rows(spoil('insert on chartmesh_once', `new.answer = 'x'; return new`));
    expect(await move(from, to)).toMatchObject(
      refusal('rows of chartmesh_once in the target differ'),
    );
    await expect(pay(from.store, 1)).rejects.toThrow('is being moved to');
    expect(await move(from, to, '--cancel')).toMatchObject({ code: 0 });
    expect(await to.rows('select key from chartmesh_entity')).toEqual([]);
    expect([await pay(from.store, 5), await pay(from.store, 7)]).toEqual([5, 12]);
    await to.rows('drop trigger spoil on chartmesh_once');
    expect(await move(from, to)).toMatchObject({ code: 0 });
    expect(await pay(to.store, 7)).toBe(12);
  });

  test('`--cancel` makes the kind usable in the source again, even without `--to` or if the target has entities of its own', async () => {
    const { from, to } = await pair();
    await to.rows(spoil('insert on chartmesh_once', `raise 'disk full'`));
    expect(await move(from, to)).toMatchObject(refusal('disk full'));
    expect(await callProgram(['move', 'orders', '--store', from.url, '--cancel'])).toMatchObject(
      refusal('the rows that were copied remain in postgres:', 0),
    );
    expect(await pay(from.store, 7)).toBe(12);
    await expect(pay(to.store, 1)).rejects.toMatchObject({ reason: 'moved' });
    expect(await move(from, to, '--cancel')).toMatchObject({ code: 0, stderr: '' });
    expect(await to.rows('select key from chartmesh_entity')).toEqual([]);

    const other = await newDatabase();
    await other.rows(spoil('insert on chartmesh_history', `raise 'disk full'`));
    await move(from, other);
    await other.rows('drop trigger spoil on chartmesh_history');
    await pay(other.store, 1);
    expect(await move(from, other)).toMatchObject(refusal('already has the kind'));
    expect(await move(from, other, '--cancel')).toMatchObject({ code: 0 });
    expect([await pay(from.store, 8), await pay(other.store, 2)]).toEqual([20, 3]);
  });

  test('a feed consumer gets no entry of a kind that is being moved, until the move is cancelled', async () => {
    const file = newFile();
    await pay(sqliteStore(file), 5);
    const { from } = await pair();
    for (const source of [from, { url: file, store: sqliteStore(file) }]) {
      const session = await source.store.open('default', systemClock);
      onTestFinished(() => session.close());
      const row = { shard: 1, key: 'k', once: null, body: Buffer.from('m'), event: null };
      await session.unpack('orders/audit', 'setup', { number: 1, rows: [row] });
      const steps = await session.firstSteps('orders/audit', ['k'], 1);
      const take = async () => {
        const transaction = await session.beginFeed('orders/audit', 5_000);
        const body = steps[0] && (await transaction.take(steps[0], []));
        await transaction.abandon();
        return body && Buffer.from(body).toString();
      };
      const to = await newDatabase();
      await to.rows(spoil('insert on chartmesh_inbox', `raise 'disk full'`));
      await move(source, to);
      expect(await take()).toBeNull();
      await move(source, to, '--cancel');
      expect(await take()).toBe('m');
    }
  });

  test('the command warns of messages that are addressed to other databases and stay in the source', async () => {
    const { from, to } = await pair();
    await from.rows(`insert into chartmesh_shard (cluster, kind, shard) values ('default', 'bills', 0);
      insert into chartmesh_inbox (cluster, kind, key, body) select 'default', kind, 'k', ''
      from unnest(array['parcels', 'bills', 'bills/audit', 'orders']) kind`);
    expect(await move(from, to)).toMatchObject(refusal('messages for "parcels" wait in the', 0));
  });

  test('repeating a move is refused if the kind has since moved from the target to a third database', async () => {
    const { from, to } = await pair();
    await move(from, to);
    await move(to, await newDatabase());
    expect(await move(from, to)).toMatchObject(refusal('"orders" has since moved on to'));
  });

  test('a resumed move does not delete another kind’s inbox row that has the same id as a message already moved', async () => {
    const { from, to } = await pair();
    const insert = (kind: string) => `insert into chartmesh_inbox (cluster, kind, key, id, body)
      overriding system value values ('default', '${kind}', 'k', 7, '')`;
    await from.rows(`select setval('chartmesh_inbox_id_seq', 7); ${insert('orders')}`);
    await from.rows(spoil('delete on chartmesh_shard', `raise 'interrupted'`));
    expect(await move(from, to)).toMatchObject(refusal('interrupted'));
    await from.rows(`drop trigger spoil on chartmesh_shard; ${insert('bills/audit')}`);
    expect(await move(from, to)).toMatchObject({ code: 0 });
    expect(await from.rows('select kind from chartmesh_inbox')).toEqual([['bills/audit']]);
  });

  test('a command that stalls inside a transaction loses its table lock, so it does not block other kinds', async () => {
    const { pool, rows } = await newDatabase();
    const client = (await pool.connect()).on('error', () => {});
    onTestFinished(() => client.release(true));
    const database = await PostgresDatabase.on(client, null, systemClock);
    let found: unknown;
    const suspended = async () => {
      found = await rows('select from chartmesh_shard');
    };
    await expect(database.write(suspended, 'chartmesh_shard')).rejects.toThrow();
    expect(found).toEqual([]);
  });

  test('if the source fails to delete a moved message, `--cancel` is refused, and a repeated move does not duplicate the message', async () => {
    const { from, to } = await pair();
    await from.rows(`insert into chartmesh_inbox (cluster, kind, key, at, event)
      values ('default', 'orders', 'o-1', 17, '{"type":"pay","cents":9007199254740993}')`);
    await from.rows(spoil('delete on chartmesh_inbox', 'return null'));
    expect(await move(from, to)).toMatchObject(refusal('the source does not delete rows'));
    expect(await move(from, to, '--cancel')).toMatchObject(refusal('cannot be cancelled'));
    await from.rows('drop trigger spoil on chartmesh_inbox');
    expect(await move(from, to)).toMatchObject({ code: 0 });
    expect(await to.rows(`select at, event ->> 'cents' from chartmesh_inbox`)).toEqual([
      ['17', '9007199254740993'],
    ]);
  });

  test('a move does not resume into a target that has lost copied rows', async () => {
    const { from, to } = await pair();
    await from.rows(spoil('delete on chartmesh_field', `raise 'interrupted'`));
    expect(await move(from, to)).toMatchObject(refusal('interrupted'));
    await from.rows('drop trigger spoil on chartmesh_field');
    // A fail-over takes the target back to the start of the copy.
    await to.rows(`delete from chartmesh_entity; update chartmesh_history
      set body = convert_to((convert_from(body, 'UTF8')::jsonb - 'lastId')::text, 'UTF8')
      where key = 'move/orders'`);
    expect(await move(from, to)).toMatchObject(refusal('no longer has the rows that were copied'));
  });

  test('a feed entry whose handler commits during the move is not copied to the target', async () => {
    const { from, to } = await pair();
    await from.rows(`insert into chartmesh_inbox (cluster, kind, key, body)
      values ('default', 'orders/audit', 'handled', ''), ('default', 'orders/audit', 'waits', '')`);
    const handler = await from.pool.connect();
    await handler.query(`begin; delete from chartmesh_inbox where key = 'handled'`);
    const moving = move(from, to);
    const blocked = `select from pg_stat_activity where wait_event = 'transactionid'`;
    await expect.poll(() => from.rows(blocked)).toHaveLength(1);
    await handler.query('commit').finally(() => handler.release());
    expect(await moving).toMatchObject(refusal('a feed handler of the kind was still running'));
    expect(await move(from, to)).toMatchObject({ code: 0 });
    expect(await to.rows('select key from chartmesh_inbox')).toEqual([['waits']]);
  });

  test('all rows of the kind move even if they span several batches, and rows of other kinds and clusters stay', async () => {
    const { from, to } = await pair();
    const each = `from generate_series(1, 1100) n, (values ('default', 'orders'),
      ('default', 'orders0'), ('default', 'orders.'), ('other', 'orders')) k (cluster, kind)`;
    const future = Date.now() + 3_600_000;
    await from.rows(`
      insert into chartmesh_entity (cluster, kind, key, shard, state, since, version, tag)
        select cluster, kind, 'ö' || n, 1, 'forgotten', ${future}, 1, n ${each};
      insert into chartmesh_history select cluster, kind, 'k', 1, n, ${future}, 'h' ${each};
      insert into chartmesh_dead select cluster, kind, 'k', 1, n, ${future}, 'threw', '', 'd' ${each};
      insert into chartmesh_inbox (cluster, kind, key, body)
        select cluster, kind || queue, 'k', convert_to(n::text, 'UTF8')
        ${each}, unnest(array['', '/audit', '//pay']) queue order by n;
      insert into chartmesh_history values ('default', 'orders', 'erased', 3, 1, ${future}, 'h');
      insert into chartmesh_once values ('default', 'orders/audit', 'backfill', 'backfill', '', ${future}, '');
      insert into chartmesh_erase values ('default', 'orders', 'erased', 3)`);
    await to.rows(`insert into chartmesh_inbox (cluster, kind, key, body)
      select 'default', 'vans', 'v', 'v' from generate_series(1, 50)`);
    const { stdout, stderr } = await move(from, to, '--json');
    expect(JSON.parse(stdout).tables).toEqual({
      chartmesh_dead: 1100,
      chartmesh_entity: 1101,
      chartmesh_field: 2,
      chartmesh_history: 1105,
      chartmesh_inbox: 3300,
      chartmesh_once: 2,
    });
    expect(stderr).toContain('deferred events have new ids');
    const inOrder = Array.from({ length: 1100 }, (_, n) => n + 1).join();
    expect(
      await to.rows(`select kind, string_agg(convert_from(body, 'UTF8'), ',' order by id)
        from chartmesh_inbox group by kind order by kind`),
    ).toEqual([
      ['orders', inOrder],
      ['orders//pay', inOrder],
      ['orders/audit', inOrder],
      ['vans', Array(50).fill('v').join()],
    ]);
    // A table that a later release adds must be considered by `move`.
    const tables = await from.rows(`select table_name from information_schema.columns
      where table_schema = current_schema and column_name = 'kind' order by 1`);
    const left: Record<string, number> = {};
    for (const [table] of tables) {
      const own = `cluster = 'default' and (kind ~ '^orders(/|$)')`;
      expect(await from.rows(`select kind from ${table} where ${own}`)).toEqual([]);
      left[table] = (await from.rows(`select from ${table} where kind <> '/'`)).length;
    }
    expect(left).toEqual({
      chartmesh_dead: 3300,
      chartmesh_entity: 3300,
      chartmesh_erase: 0,
      chartmesh_field: 0,
      chartmesh_history: 3300,
      chartmesh_inbox: 9900,
      chartmesh_once: 0,
      chartmesh_relay: 0,
      chartmesh_shard: 0,
    });
  });

  test('the command does not delete expired rows of other kinds', async () => {
    const { from, to } = await pair();
    await from.rows(`insert into chartmesh_erase values ('default', 'orders', 'erased', 3);
      insert into chartmesh_dead values ('default', 'bills', 'k', 1, 1, 1000, 'threw', '', 'd')`);
    expect(await move(from, to)).toMatchObject({ code: 0 });
    expect(await from.rows('select kind from chartmesh_dead')).toEqual([['bills']]);
  });

  test('a relayed batch of messages or a post that is sent again after the move is not stored twice', async () => {
    const { from, to } = await pair();
    const row = { shard: 1, key: 'k', once: '=x', body: Buffer.from('m'), event: null };
    const batch = { number: 4, rows: [row] };
    const post = { ...row, kind: 'orders', callId: 'post 1', until: Date.now() };
    await from.session.unpack('orders', 'a third store', batch);
    await from.session.post(post);
    await move(from, to);
    await to.session.unpack('orders', 'a third store', batch);
    await from.session.post(post);
    await to.session.post(post);
    await from.session.post({ ...post, callId: 'post 2', once: '=late' });
    expect((await move(from, to)).stdout).toContain('chartmesh_inbox: 1 row\n');
    expect(await to.rows('select once from chartmesh_inbox order by id')).toEqual([
      ['=x'],
      ['=x'],
      ['=late'],
    ]);
  });

  test.for(['move', 'copy'])(
    '`chartmesh %s` carries over the retention periods and the field names that are recorded in the store',
    async (command) => {
      const [file, to] = [newFile(), await newDatabase()];
      await pay(sqliteStore(file), 5);
      const source = await sqliteStore(file).open('default', systemClock);
      const [row] = (await source.readRetention(['orders'])).rows;
      await source.swapRetention({
        kind: 'orders',
        was: row?.tag ?? 0,
        body: '{}',
        historyMs: 9e9,
      });
      await source.close();
      const called =
        command === 'move' ? move({ url: file }, to) : callProgram(['copy', file, to.url]);
      expect(await called).toMatchObject({ code: 0 });
      expect((await to.session.readRetention(['orders', 'orders/fields'])).rows).toMatchObject([
        { body: '{}', historyMs: 9e9 },
        { body: expect.stringContaining('{"fields":{"":["cents"],"#hashes":["') },
      ]);
    },
  );

  test.for(['move', 'copy'])(
    'after `chartmesh %s`, a paused limit is still paused in the target',
    async (command) => {
      const src = step(async () => {}, { limit: limit('bank', { concurrency: 1 }) });
      const machine = createMachine({ invoke: { src } });
      async function limitsOn(store: EntityStore) {
        const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
        await entities(cluster, defineKind({ name: 'orders', machine })).started;
        return { cluster, ...limits(cluster) };
      }
      const [file, to] = [newFile(), await newDatabase()];
      const before = await limitsOn(sqliteStore(file));
      await before.pause('bank', { by: 'ann' });
      await before.cluster.stop();
      const called =
        command === 'move' ? move({ url: file }, to) : callProgram(['copy', file, to.url]);
      expect((await called).stdout).toMatch(/"bank" is paused in both|chartmesh_limit: 1 row/);
      const after = await limitsOn(to.store);
      expect(await after.list()).toMatchObject([{ paused: { until: null, by: 'ann' } }]);
      await after.cluster.stop();
    },
  );
});
