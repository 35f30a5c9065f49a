/** `chartmesh copy` from a real file to a real server. */
import pg from 'pg';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, postgresStore, sqliteStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { limit, step } from '../../../src/machine.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { sampleOf } from '../../durable/store/format-1/sample.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';
import { newFile, sessionOf } from '../../support/sqlite.ts';

const machine = createMachine({
  context: { cents: 0 },
  on: { pay: { actions: assign({ cents: ({ context, event }) => context.cents + event.cents }) } },
});
const orderKind = defineKind({
  name: 'orders',
  machine,
  input: () => undefined,
  history: { keepMs: 3_600_000 },
  index: { cents: ({ context }) => context.cents },
});

async function serve(store: EntityStore) {
  const node = await LocalNode.start({ nodeName: 'shop', store });
  const orders = entities(node.cluster, orderKind);
  await orders.started;
  return { node, orders };
}

async function runIn(file: string, script: string): Promise<void> {
  const database = openDatabase(file);
  database.exec(script);
  database.close();
}

/** A file whose node has stopped, with one order. */
async function stoppedShop(): Promise<string> {
  const file = newFile();
  const { node, orders } = await serve(sqliteStore(file));
  await orders.get('o-1').ask({ type: 'pay', cents: 5 }, { once: 'first' });
  await node.cluster.stop();
  return file;
}

describePostgres('`chartmesh copy` from SQLite to PostgreSQL:', () => {
  let server: PostgresServer;
  let schemas = 0;
  beforeAll(async () => {
    server = await PostgresServer.start();
  });
  afterAll(() => server.stop());

  function newTarget() {
    schemas += 1;
    const schema = `Copy${schemas}`;
    const connectionString = `postgres://test@/postgres?host=${server.options.host}`;
    const pool = new pg.Pool({ connectionString, options: `-c search_path="${schema}"` });
    onTestFinished(() => pool.end());
    const rows = async (text: string) => (await pool.query({ text, rowMode: 'array' })).rows;
    return {
      url: `${connectionString}&schema=${schema}`,
      store: postgresStore(pool, { schema }),
      rows,
    };
  }

  test('the output says which `schema` the nodes must pass to `postgresStore`', async () => {
    const [file, { url }] = [await stoppedShop(), newTarget()];
    const { stdout } = await callProgram(['copy', file, url]);
    expect(stdout).toContain(` with postgresStore(pool, { schema: "Copy${schemas}" }), and none`);
  });

  test('a cluster resumes in PostgreSQL with its entities, receipts, messages and dead letters', async () => {
    const [file, { url, store, rows }] = [await stoppedShop(), newTarget()];
    await runIn(
      file,
      `insert into chartmesh_inbox (cluster, kind, key, event) values
        ('default', 'orders', 'o-1', '{"type":"pay","cents":100}'),
        ('default', 'orders', 'o-1', '{"type":"pay","note":"\\u0000"}');
      insert into chartmesh_dead values ('default', 'orders', 'ö', 0, 90, ${Date.now()}, 'threw', 'no', '{"type":"pay","cents":7}', null);
      update sqlite_sequence set seq = 90;
      with recursive n (i) as (select 1 union all select i + 1 from n where i < 2500)
        insert into chartmesh_field select 'other', 'bills', 'city', 'Ulm ' || (i % 3), 'b-' || i from n;
      insert into chartmesh_relay values ('other', 'bills', '', 12,
        '[{"shard":3,"key":"b-1","once":null,"body":"AQI=","event":null}]')`,
    );
    const { code, stdout, stderr } = await callProgram(['copy', file, '--json'], {
      CHARTMESH_STORE: url,
    });
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' });
    expect(JSON.parse(stdout).tables).toMatchObject({
      chartmesh_entity: 1,
      chartmesh_inbox: 2,
      chartmesh_history: 5,
      chartmesh_shard: 256,
    });
    expect(await rows(`select nextval(pg_get_serial_sequence('chartmesh_inbox', 'id'))`)).toEqual([
      ['91'],
    ]);
    expect(await rows(`select count(*) from chartmesh_field where cluster = 'other'`)).toEqual([
      ['2500'],
    ]);
    const other = await store.open('other', systemClock);
    onTestFinished(() => other.close());
    expect(other.id).toBe((await sessionOf(sqliteStore(file))).id);
    expect(await other.pack('bills', null, 0)).toEqual({
      number: 12,
      rows: [{ shard: 3, key: 'b-1', once: null, body: Buffer.from([1, 2]), event: null }],
    });

    const { orders } = await serve(store);
    await orders.get('o-1').ask({ type: 'pay', cents: 5 }, { once: 'first' });
    await expect
      .poll(() => orders.get('o-1').snapshot())
      .toMatchObject({ context: { cents: 105 } });
    expect(await orders.list({ where: { cents: 105 } })).toMatchObject([{ key: 'o-1' }]);
    expect(await orders.count({ where: { cents: 5 } })).toBe(0);
    expect((await orders.get('o-1').history()).map(({ seq }) => seq)).toEqual([1, 2, 3]);
    expect((await orders.deadLetters()).map(({ key }) => key).sort()).toEqual(['o-1', 'ö']);
    expect(await callProgram(['copy', file, url])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the target has an earlier copy of this file'),
    });
  });

  test('a file whose steps have used a limit is copied, and the limit works in PostgreSQL', async () => {
    const src = step(async () => {}, { limit: limit('bank', { concurrency: 1 }) });
    const states = {
      charging: { invoke: { src, onDone: 'paid' } },
      paid: { type: 'final' },
    } as const;
    const billKind = defineKind({
      name: 'bills',
      machine: createMachine({ initial: 'charging', states }),
    });
    async function pay(store: EntityStore, key: string): Promise<number> {
      const { cluster } = await LocalNode.start({ nodeName: 'shop', store });
      const bills = entities(cluster, billKind);
      await (await bills.create(key)).result();
      return bills.count({ in: 'paid' }).finally(() => cluster.stop());
    }
    const [file, { url, store }] = [newFile(), newTarget()];
    await pay(sqliteStore(file), 'b-1');
    expect(await callProgram(['copy', file, url])).toMatchObject({ code: 0, stderr: '' });
    expect(await pay(store, 'b-2')).toBe(2);
  });

  test('a SQLite file of the first release is copied unchanged, although it contains the lease of a killed node', async () => {
    const [file, { url, rows }] = [newFile(), newTarget()];
    await runIn(file, sampleOf('sqlite'));
    expect(await callProgram(['copy', file, url])).toMatchObject({ code: 0 });
    expect(
      await rows(
        `select key, encode(body, 'hex'), tag from chartmesh_entity where key <> 'o-18' order by key`,
      ),
    ).toEqual([
      ['o-17', '0102ff', '42'],
      ['o-19', null, '44'],
    ]);
    expect(await rows('select max(life), bool_and(gone) from chartmesh_life')).toEqual([
      ['9007199254740991', true],
    ]);
  });

  test('the command refuses a file on which a node still runs, and a target that contains data', async () => {
    const [running, used] = [newFile(), newTarget()];
    await serve(sqliteStore(running));
    expect(await callProgram(['copy', running, used.url])).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^chartmesh: the node shop@\S+ runs on /),
    });
    const { node, orders } = await serve(used.store);
    await orders.get('theirs').ask({ type: 'pay', cents: 1 });
    await node.cluster.stop();
    expect(await callProgram(['copy', await stoppedShop(), used.url])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the target has data, in chartmesh_entity'),
    });
  });

  test.each([
    ['alters a row', 'new.epoch := new.epoch + 1', 'rows of chartmesh_shard in the target differ'],
    [
      'ends the connection',
      'perform pg_terminate_backend(pg_backend_pid())',
      'the copy has failed',
    ],
  ])(
    'if the target %s during the copy, it keeps no rows, and the copy can be repeated',
    async (_, fault, text) => {
      const [file, { url, store, rows }] = [await stoppedShop(), newTarget()];
      await sessionOf(store);
      await rows(`create function fault() returns trigger language plpgsql as 'begin ${fault}; return new; end';
      create trigger fault before insert on chartmesh_shard for each row execute function fault()`);
      const stderr = expect.stringContaining(text);
      expect(await callProgram(['copy', file, url])).toMatchObject({ code: 1, stderr });
      expect(await rows('select key from chartmesh_entity')).toEqual([]);
      await rows('drop trigger fault on chartmesh_shard');
      expect(await callProgram(['copy', file, url])).toMatchObject({ code: 0 });
      expect(await rows('select key from chartmesh_entity')).toEqual([['o-1']]);
    },
  );
});
