/** `backfill` beside concurrent writes, in each store. Needs a build. */
import { fileURLToPath } from 'node:url';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  defineKind,
  type EntityStore,
  entities,
  memoryStore,
  postgresStore,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { fieldsOf } from '../../../src/fields.ts';
import { systemClock } from '../../../src/system/clock.ts';
import {
  type CartEntry,
  cartKind,
  cartOptions,
  keysUpTo,
  SNAPSHOT,
} from '../../durable/feed/carts.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePgBouncer, describePostgres } from '../../support/postgres-server.ts';
import { Program } from '../../support/program.ts';
import { newFile } from '../../support/sqlite.ts';

const NODE = fileURLToPath(new URL('../../support/node-backfill.mjs', import.meta.url));
const PATIENT = { timeoutMs: 60_000 };

type Sql = (text: string) => Promise<readonly Record<string, unknown>[]>;

/** The carts are created, and `closed` are finished, before the kind gets its feed. */
async function shop(
  store: EntityStore,
  keys: readonly string[],
  closed: readonly string[] = [],
  options = {},
) {
  // On a busy machine, a shorter lease could expire, which restarts steps.
  const { cluster } = await LocalNode.start({ store, leaseMs: 600_000 });
  const old = entities(cluster, cartKind([]));
  await Promise.all(keys.map((key) => old.create(key, undefined, PATIENT)));
  await Promise.all(closed.map((key) => old.get(key).ask({ type: 'close' }, PATIENT)));
  await old.stop();
  const starts: string[] = [];
  const base = cartOptions((name) => starts.push(name));
  const carts = entities(
    cluster,
    defineKind({ ...base, ...options, feeds: ['report'], handOverMs: 100 }),
  );
  const seen: CartEntry[] = [];
  carts.feed('report', (entries) => void seen.push(...entries), { batch: 200 });
  const entriesOf = (key: string) => seen.filter((entry) => entry.key === key);
  const snapshots = () => seen.filter(({ event }) => event.type === SNAPSHOT).length;
  return { carts, starts, entriesOf, snapshots };
}

function inEachStore(open: () => Promise<EntityStore>): void {
  test('entities that are receiving events get their backfill entry in order, and their running work is not restarted', async () => {
    const keys = keysUpTo(8);
    const { carts, starts, entriesOf, snapshots } = await shop(await open(), keys);
    await Promise.all(keys.map((key) => carts.get(key).ask({ type: 'ship' }, PATIENT)));
    await expect.poll(() => starts).toHaveLength(16);
    let isFilling = true;
    const addAll = async (key: string) => {
      let n = 0;
      for (; isFilling; n += 1) await carts.get(key).ask({ type: 'add' }, PATIENT);
      return n;
    };
    const adding = Promise.all(keys.map(addAll));
    try {
      for (let round = 0; round < 10; round += 1) {
        expect(await carts.backfill('report')).toMatchObject({ entries: 8 });
      }
    } finally {
      isFilling = false;
    }
    const totals = await adding;
    await expect.poll(snapshots).toBe(80);
    await expect.poll(() => keys.map((key) => entriesOf(key).at(-1)?.context.n)).toEqual(totals);
    for (const entries of keys.map(entriesOf)) {
      const misplaced = entries.filter(({ event, seq, context }, at) => {
        const before = entries[at - 1];
        return event.type === SNAPSHOT && (seq !== before?.seq || context.n !== before.context.n);
      });
      expect(misplaced).toEqual([]);
    }
    expect(starts).toHaveLength(16);
  });

  test('no backfill entry follows the deletion of an entity, and the entries of a replaced entity end with its new state', async () => {
    const keys = keysUpTo(60);
    const { carts, entriesOf } = await shop(await open(), keys, keys);
    const [forgotten, replaced] = [keys.slice(0, 30), keys.slice(30)];
    let isChanging = true;
    const fill = async () => {
      while (isChanging) await carts.backfill('report');
    };
    await carts.backfill('report');
    const filling = fill();
    try {
      for (const key of forgotten) await carts.forget(key, PATIENT);
      for (const key of replaced)
        await carts.create(key, undefined, { ifExists: 'replaceFinished', ...PATIENT });
    } finally {
      isChanging = false;
    }
    await filling;
    // One more entry shows that the feed has passed the earlier ones of its entity.
    for (const key of forgotten) await carts.create(key, undefined, PATIENT);
    for (const key of keys) await carts.get(key).ask({ type: 'add' }, PATIENT);
    await expect.poll(() => keys.every((key) => entriesOf(key).at(-1)?.context.n === 1)).toBe(true);
    for (const key of keys) {
      const order = entriesOf(key).map(({ event, to }) => `${event.type.split('.').at(-1)}:${to} `);
      expect(order.join('')).toMatch(
        /^(snapshot:closed )+forget:closed init:open (snapshot:open )*add:open $/,
      );
    }
  });

  test('the last feed entry of an entity that expires during a backfill is its deletion', async () => {
    const keys = keysUpTo(30);
    const { carts, entriesOf } = await shop(await open(), keys, [], { forgetAfterMs: 100 });
    const closing = (async () => {
      for (const key of keys) await carts.get(key).ask({ type: 'close' }, PATIENT);
    })();
    await expect
      .poll(async () => (await carts.backfill('report')).entries, { interval: 1 })
      .toBe(0);
    await closing;
    const lastEvents = () => new Set(keys.map((key) => entriesOf(key).at(-1)?.event.type));
    await expect.poll(lastEvents).toEqual(new Set(['chartmesh.forget']));
  });
}

/**
 * Expects a backfill to resume after a kill. The table `report` has no unique constraint, so a
 * duplicate entry would be visible.
 */
async function expectResumed(place: string, sql: Sql): Promise<void> {
  await sql('create table report (key text)');
  const run = async (role: string) => {
    const program = new Program([NODE, place, role]);
    onTestFinished(() => program.dispose());
    return { end: await program.exit(), stdout: program.stdout };
  };
  expect(await run('create')).toEqual({ end: 0, stdout: '' });
  await sql(`update chartmesh_entity set body = 'damaged' where key = 'c100'`);
  expect(await run('die')).toEqual({ end: 'SIGKILL', stdout: '' });
  expect(await run('finish')).toEqual({ end: 0, stdout: '599 entries, none for c100\n' });
  const [row] = await sql('select count(*) as entries, count(distinct key) as keys from report');
  expect([row?.entries, row?.keys].map(Number)).toEqual([599, 599]);
}

/**
 * A node that was frozen before `chartmesh move` may still try to store a page of backfill entries.
 * The store must refuse it.
 */
async function expectFencedByMove(store: EntityStore, sql: (text: string) => unknown) {
  const session = await store.open('default', systemClock);
  onTestFinished(() => session.close());
  const progress = { print: 'p', until: Date.now() + 60_000, answer: Buffer.from('{}') };
  const isStored = (kind: string) =>
    session.backfill({
      kind,
      queue: `${kind}/report`,
      was: null,
      after: '',
      limit: 1,
      fill: () => ({ entries: [], progress }),
    });
  await sql(`insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
    values ('default', '/', 'move/carts', 0, 0, 0, '{}')`);
  expect([await isStored('carts'), await isStored('orders')]).toEqual([false, true]);
}

describe('in memory', () => inEachStore(async () => memoryStore()));

describe('on SQLite', () => {
  inEachStore(async () => sqliteStore(newFile()));

  test('the store refuses backfill entries for a kind that is being moved to another database', async () => {
    const database = openDatabase(newFile());
    onTestFinished(() => void database.close());
    await expectFencedByMove(sqliteStore(database), (text) => database.exec(text));
  });

  test('a backfill resumes without duplicates after kill -9 in the middle of a page, and reports a damaged record', async () => {
    const file = newFile();
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    database.exec('pragma busy_timeout = 10000; pragma journal_mode = wal');
    await expectResumed(file, async (text) => {
      if (text.startsWith('select')) return database.prepare(text).all({}).map(fieldsOf);
      database.exec(text.replace(`'damaged'`, `cast('damaged' as blob)`));
      return [];
    });
  });
});

describePostgres('on PostgreSQL', () => {
  const lab = usePostgres();
  inEachStore(async () => postgresStore(lab.pool(await lab.database()), { schema: 'Mesh' }));

  test('a backfill resumes without duplicates after kill -9 in the middle of a page, and reports a damaged record', async () => {
    const { database } = await lab.database();
    const client = await lab.client({ database });
    const { host, user } = lab.server.options;
    const url = `postgres://${user}@/${database}?host=${host}`;
    await expectResumed(url, async (text) => (await client.query(text)).rows);
  });

  test('the store refuses backfill entries for a kind that is being moved to another database', async () => {
    const options = await lab.database();
    const client = await lab.client(options);
    await expectFencedByMove(postgresStore(lab.pool(options)), (text) => client.query(text));
  });

  test('two concurrent `backfill` calls together write one entry for each entity', async () => {
    const { carts, snapshots } = await shop(
      postgresStore(lab.pool(await lab.database())),
      keysUpTo(600),
    );
    const reports = await Promise.all([carts.backfill('report'), carts.backfill('report')]);
    expect(reports).toMatchObject([{ entries: 600 }, { entries: 600 }]);
    await expect.poll(snapshots).toBe(600);
  });

  test('while a backfill waits for a locked row, the other entities of the same page still accept events', async () => {
    const options = await lab.database();
    const { carts } = await shop(postgresStore(lab.pool(options)), ['a', 'b']);
    const client = await lab.client(options);
    await client.query(`begin; select from chartmesh_entity where key = 'b' for update`);
    const filling = carts.backfill('report', PATIENT);
    const waits = async () =>
      (await client.query('select from pg_locks where not granted')).rowCount;
    await expect.poll(waits, { interval: 10 }).toBeGreaterThan(0);
    await carts.get('a').ask({ type: 'add' }, PATIENT);
    await client.query('rollback');
    expect(await filling).toMatchObject({ entries: 2 });
  });

  test('a backfill continues past a page whose rows were all deleted concurrently', async () => {
    const options = await lab.database();
    const { carts } = await shop(postgresStore(lab.pool(options)), ['z']);
    const client = await lab.client(options);
    await client.query(`
      insert into chartmesh_entity (cluster, kind, key, shard, state, since, version, tag)
      select cluster, kind, 'a' || n, 0, 'forgotten', since, 1, 1
      from chartmesh_entity, generate_series(1, 250) n`);
    await client.query('begin; delete from chartmesh_entity where body is null');
    const filling = carts.backfill('report', PATIENT);
    const waits = async () =>
      (await client.query('select from pg_locks where not granted')).rowCount;
    await expect.poll(waits, { interval: 10 }).toBeGreaterThan(0);
    await client.query('commit');
    expect(await filling).toMatchObject({ entries: 1 });
  });

  describePgBouncer('behind PgBouncer', () => {
    test('a backfill writes an entry for each entity', async () => {
      const store = postgresStore(lab.pool(await lab.server.startBouncer()));
      const { carts, snapshots } = await shop(store, ['a', 'b']);
      await carts.backfill('report');
      await expect.poll(snapshots).toBe(2);
    });
  });
});
