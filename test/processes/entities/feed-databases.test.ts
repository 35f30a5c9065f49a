/** Handlers of feeds with real SQL. */
import type pg from 'pg';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Consumer } from '../../../src/durable/feed/consumer.ts';
import type { Handler } from '../../../src/durable/feed/delivery.ts';
import {
  type EntityStore,
  entities,
  type FeedEntry,
  FeedError,
  type FeedOptions,
  type HandlerTransaction,
  postgresStore,
  sqliteStore,
  type Transaction,
} from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { sell, type TillKind, tillKind } from '../../durable/feed/till.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePgBouncer, describePostgres } from '../../support/postgres-server.ts';
import { newFile } from '../../support/sqlite.ts';

type Entry = FeedEntry<TillKind>;
type Handle = (entry: Entry, tx: HandlerTransaction) => unknown;

interface Database {
  readonly store: EntityStore;
  /** Runs a statement outside any feed's transaction, and returns the first column of its rows. */
  sql(text: string): Promise<unknown[]>;
}

const TABLES = [
  'create table customers (name text primary key)',
  `create table sales (step text primary key,
     customer text references customers deferrable initially deferred)`,
];

const record = ({ key, seq }: Entry, tx: Transaction) =>
  tx.query('insert into sales (step) values ($1)', [`${key}${seq}`]);
const never = () => new Promise<never>(() => {});

/** Starts a node with the entities a, b and c. Each has two transitions that wait in the feed. */
async function shop({ store, sql }: Database) {
  for (const table of TABLES) await sql(table);
  const { cluster } = await LocalNode.start({ store });
  const told: FeedError[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'entity.troubled' && FeedError.is(event.error)) told.push(event.error);
  });
  const tills = entities(cluster, tillKind());
  for (const key of 'abc') await tills.get(key).ask(sell(1), { timeoutMs: 60_000 });
  const written = () => sql('select step from sales order by step');
  /**
   * Consumes the feed by inserting a row for each transition. For the second transition of `b`, the
   * handler then also calls `special`.
   */
  const feed = (special: Handle, options?: FeedOptions) => {
    const handle: Handle = async (entry, tx) => {
      await record(entry, tx);
      if (entry.key === 'b' && entry.seq === 2) await special(entry, tx);
    };
    return tills.feed('sales', handle, options);
  };
  /**
   * Consumes the feed in batches, and returns the entries of each batch. For the batch that
   * contains `b2`, the handler calls `special` after its inserts.
   */
  const feedBatches = (special: (tx: Transaction) => unknown = () => {}) => {
    const batches: string[][] = [];
    const handle = async (entries: Entry[], tx: Transaction) => {
      const names = entries.map(({ key, seq }) => `${key}${seq}`);
      batches.push([...names].sort());
      for (const entry of entries) await record(entry, tx);
      if (names.includes('b2')) await special(tx);
    };
    tills.feed('sales', handle, { batch: 100 });
    return batches;
  };
  return { cluster, tills, told, written, feed, feedBatches, sql };
}

const ALL = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'];

/**
 * Expects that the transition on which `special` fails is rolled back and reported, that all others
 * are committed, and that a corrected handler then writes it once.
 */
async function expectHeldUp(on: Database, special: Handle, reason: string, text: string) {
  const { told, written, feed } = await shop(on);
  const wrong = feed(special, reason === 'timeout' ? { timeoutMs: 500 } : {});
  await expect.poll(() => told.find((error) => error.reason === reason)?.message).toContain(text);
  await expect.poll(written).toEqual(['a1', 'a2', 'b1', 'c1', 'c2']);
  await wrong.stop();
  feed(() => {});
  await expect.poll(written).toEqual(ALL);
}

function onEachDatabase(open: () => Promise<Database>): void {
  const quietly = (tx: Transaction, text: string) => tx.query(text).catch(() => {});

  test.each<[string, Handle, string, string]>([
    ['breaks a constraint', record, 'threw', 'attempt 1'],
    [
      'swallows that error',
      (entry, tx) => record(entry, tx).catch(() => {}),
      'swallowed',
      'onstraint',
    ],
    ['does not await it', (entry, tx) => void record(entry, tx), 'swallowed', 'onstraint'],
    ['commits', (_, tx) => tx.query('/* now */ COMMIT'), 'threw', 'may not begin or end'],
    [
      'rolls back in secret, and goes on',
      (entry, tx) => quietly(tx, 'rollback').then(() => record(entry, tx).catch(() => {})),
      'swallowed',
      'may not begin or end',
    ],
    [
      'commits behind a semicolon',
      (_, tx) => quietly(tx, 'select 1; commit'),
      'swallowed',
      'statement',
    ],
    [
      'breaks a deferred constraint',
      (_, tx) => tx.query("update sales set customer = 'nobody' where step = 'b2'"),
      'commit',
      'onstraint',
    ],
    ['hangs', never, 'timeout', '500 ms'],
  ])(
    'a handler that fails for one transition (it %s) blocks only the feed entries of that entity',
    async (_, special, reason, text) => {
      await expectHeldUp(await open(), special, reason, text);
    },
  );

  test('with `batch`, all waiting entries arrive in one handler call, and are not delivered again', async () => {
    const { tills, written, feedBatches } = await shop(await open());
    await tills.get('a').ask({ ...sell(1), password: 'large'.repeat(4_000) });
    const batches = feedBatches();
    await expect.poll(written).toHaveLength(7);
    await tills.get('c').ask(sell(1));
    await expect.poll(written).toHaveLength(8);
    expect(batches).toEqual([[...ALL, 'a3'].sort(), ['c3']]);
  });

  test.each([
    ['statement', "insert into sales (step) values ('b2')", 'threw'],
    ['commit', "update sales set customer = 'nobody' where step = 'b2'", 'commit'],
  ])(
    'if the %s of a batch fails, every entry but the bad one is still written',
    async (_, text, reason) => {
      const { told, written, feedBatches } = await shop(await open());
      feedBatches((tx) => tx.query(text));
      await expect
        .poll(() => told.find(({ message }) => /attempt/.test(message))?.reason)
        .toBe(reason);
      await expect.poll(written).toEqual(['a1', 'a2', 'b1', 'c1', 'c2']);
    },
  );

  test('a handler may recover with a savepoint, and read what it has written', async () => {
    const { told, written, feed } = await shop(await open());
    let rows: unknown;
    feed(async (entry, tx) => {
      await tx.query('savepoint mine');
      await record(entry, tx).catch(() => tx.query('rollback to savepoint mine'));
      const text = "select step, ';$3?' as signs from sales where step in ($2, $1, $2) order by 1;";
      ({ rows } = await tx.query(text, ['b1', 'b2']));
    });
    await expect.poll(written).toEqual(ALL);
    expect(rows).toEqual([
      { step: 'b1', signs: ';$3?' },
      { step: 'b2', signs: ';$3?' },
    ]);
    expect(told).toEqual([]);
  });

  test('a query object may have getters, as those of query builders do', async () => {
    class Insert {
      readonly #step = 'built';
      get text() {
        return 'insert into sales (step) values ($1)';
      }
      get values() {
        return [this.#step];
      }
    }
    const { written, feed } = await shop(await open());
    feed((_, tx) => tx.query(new Insert()));
    await expect.poll(written).toEqual([...ALL, 'built'].sort());
  });

  test('a feed consumer resumes after its node has been stopped and started again', async () => {
    const on = await open();
    const { cluster, tills, written, feed } = await shop(on);
    feed(() => {});
    await expect.poll(written).toEqual(ALL);
    await cluster.stop();
    await cluster.start({ store: on.store, host: '127.0.0.1', port: 0 });
    await tills.get('c').ask(sell(1), { timeoutMs: 60_000 });
    await expect.poll(written).toEqual([...ALL, 'c3']);
  });
}

describePostgres('feeds on PostgreSQL', () => {
  const lab = usePostgres();
  /** A pool of one connection, and the tables of the store in a schema of their own. */
  const open = async (server?: pg.ClientConfig) => {
    const options = server ?? (await lab.database());
    const store = postgresStore(lab.pool({ ...options, max: 1 }), { schema: 'Mesh' });
    const client = await lab.client(options);
    const sql = async (text: string) =>
      (await client.query({ text, rowMode: 'array' })).rows.flat();
    return { store, sql, options };
  };

  onEachDatabase(open);

  test('a feed entry whose transaction commits after those of later entries is still delivered', async () => {
    const on = await open();
    const { tills, written, feed } = await shop(on);
    const slow = await lab.client(on.options);
    await slow.query(`begin; insert into "Mesh".chartmesh_inbox (cluster, kind, key, shard, body)
      select cluster, kind, 'late', shard, body from "Mesh".chartmesh_inbox where key = 'a' order by id`);
    feed(() => {});
    await tills.get('c').ask(sell(1));
    await expect.poll(written).toEqual([...ALL, 'c3']);
    await slow.query('commit');
    await expect.poll(written).toEqual([...ALL, 'c3', 'late1', 'late2']);
  });

  test('a batch skips an entity whose oldest entry another consumer has locked', async () => {
    const on = await open();
    const { written, feedBatches } = await shop(on);
    const rival = await lab.client(on.options);
    await rival.query(`begin;
      select from "Mesh".chartmesh_inbox where key = 'a' order by id limit 1 for update`);
    const batches = feedBatches();
    await expect.poll(written).toEqual(['b1', 'b2', 'c1', 'c2']);
    await rival.query('rollback');
    await expect.poll(written).toEqual(ALL);
    expect(batches.flat()).toEqual(['b1', 'b2', 'c1', 'c2', 'a1', 'a2']);
  });

  test('a batch works on a wrapped store whose transactions lack `lockBatch`', async () => {
    const on = await open();
    const store: EntityStore = {
      ...on.store,
      open: async (...args) => {
        const session = await on.store.open(...args);
        const begin = session.beginFeed.bind(session);
        session.beginFeed = async (...given) =>
          Object.defineProperty(await begin(...given), 'lockBatch', { value: undefined });
        return session;
      },
    };
    const { written, feedBatches } = await shop({ ...on, store });
    const batches = feedBatches();
    await expect.poll(written).toEqual(ALL);
    expect(batches).toEqual([ALL]);
  });

  test('a feed handler can await asks to entities, including the entity whose transition it handles', async () => {
    const { tills, written, feed } = await shop(await open());
    feed(async ({ key }) => {
      for (const each of [key, 'a', 'c']) await tills.get(each).ask(sell(1));
    });
    await expect.poll(written).toEqual([...ALL, 'a3', 'b3', 'c3'].sort());
  });

  test('a handler that waits too long for a database lock is reported with a lock timeout', async () => {
    const on = await open();
    const { told, feed } = await shop(on);
    await (await lab.client(on.options)).query('begin; lock table customers');
    feed((_, tx) => tx.query('table customers'), { timeoutMs: 2_000 });
    await expect.poll(() => told.map(String).join()).toContain('lock timeout');
  });

  test('a feed commits with `synchronous_commit` on, even if the database and the handler turn it off', async () => {
    const options = await lab.database();
    await lab.sql({}, `alter database ${options.database} set synchronous_commit = off`);
    const on = await open(options);
    const { feed } = await shop(on);
    await lab.sql(
      options,
      `create table commits (setting text);
      create function note() returns trigger language plpgsql as
        $$ begin insert into commits values (current_setting('synchronous_commit')); return null; end $$;
      create constraint trigger at_commit after insert on sales
        deferrable initially deferred for each row execute function note()`,
    );
    feed((_, tx) => tx.query('set local synchronous_commit = off'));
    await expect.poll(() => on.sql('table commits')).toEqual(Array(6).fill('on'));
  });

  test('while the handler of one transition waits for a lock, the earlier transitions of the same transaction are committed', async () => {
    const on = await open();
    const { told, written, feed } = await shop(on);
    const rival = await lab.client(on.options);
    await rival.query('begin; select pg_advisory_xact_lock(1)');
    const wait = async (_: Entry, tx: Transaction) => {
      await tx.query('savepoint mine');
      await tx.query('select pg_advisory_xact_lock(1)').catch(() => tx.query('rollback to mine'));
    };
    feed(wait, { timeoutMs: 600_000 });
    await expect.poll(written).toEqual(['a1', 'a2', 'b1', 'c1', 'c2']);
    await rival.query('commit');
    await expect.poll(written).toEqual(ALL);
    expect(told).toEqual([]);
  });

  test('three consumers that update the same rows process every entry without a deadlock', async () => {
    const on = await open();
    const { tills } = await shop(on);
    await on.sql('create table totals (product integer primary key, sold integer)');
    await on.sql(`insert into "Mesh".chartmesh_inbox (cluster, kind, key, shard, body)
      select cluster, kind, n::text, shard, body from "Mesh".chartmesh_inbox, generate_series(1, 300) n
      where key = 'a' order by n, id`);
    await tills.stop();
    const codes: unknown[] = [];
    const handle: Handler = ({ key }, tx) =>
      tx
        .query(
          'insert into totals values ($1, 1) on conflict (product) do update set sold = totals.sold + 1',
          [Number.parseInt(key, 36) % 7],
        )
        .catch((error) => codes.push(error.code));
    for (let node = 0; node < 3; node += 1) {
      const consumer = new Consumer({
        store: await lab.open(on.store, 'default'),
        queue: 'tills/sales',
        clock: systemClock,
        limitMs: 60_000,
        isLocking: false,
        handle,
        isSecret: () => false,
        failed: () => {},
        troubled: (_, error) => codes.push(error),
      });
      lab.atEnd(() => consumer.stop());
    }
    await expect.poll(() => on.sql('select sum(sold)::int from totals')).toEqual([606]);
    expect(codes.filter((code) => code !== '55P03')).toEqual([]);
    expect(codes.length).toBeLessThan(10);
  });

  test('a transition whose handler waits for a lock is applied once, and before the later transitions of its entity', async () => {
    const on = await open();
    const { tills, told, written, feed } = await shop(on);
    await on.sql('alter table sales add place serial');
    for (const key of 'bb') await tills.get(key).ask(sell(1));
    const rival = await lab.client(on.options);
    await rival.query('begin; select pg_advisory_xact_lock(1)');
    let calls = 0;
    const wait = (_: Entry, tx: Transaction) => {
      calls += 1;
      return tx.query('select pg_advisory_xact_lock(1)');
    };
    feed(wait, { timeoutMs: 600_000 });
    await expect.poll(() => calls).toBe(2);
    await expect.poll(written).toEqual(['a1', 'a2', 'b1', 'c1', 'c2']);
    await rival.query('commit');
    await expect
      .poll(() => on.sql(`select step from sales where step like 'b%' order by place`))
      .toEqual(['b1', 'b2', 'b3', 'b4']);
    expect({ calls, told }).toEqual({ calls: 2, told: [] });
  });

  test('only one transaction at a time gets the lock of a feed from `tryLockFeed`', async () => {
    const session = await lab.open((await open()).store);
    const queues = ['tills/sales', 'tills/sales', 'tills/other'];
    const all = await Promise.all(queues.map((queue) => session.beginFeed(queue, 60_000)));
    const locks = [];
    for (const tx of all) locks.push(await tx.tryLockFeed?.());
    await all[0]?.commit();
    locks.push(await all[1]?.tryLockFeed?.());
    for (const tx of all) await tx.abandon();
    expect(locks).toEqual([true, false, true, true]);
  });

  test('a feed entry that an idle transaction has locked becomes available when the server ends that transaction', async () => {
    const on = await open();
    await shop(on);
    const session = await lab.open(on.store, 'default');
    const [step = { key: '', id: 0, note: null }] = await session.firstSteps(
      'tills/sales',
      ['a'],
      1,
    );
    const isFree = async () => {
      const rival = await session.beginFeed('tills/sales', 60_000);
      return (await rival.take(step).finally(() => rival.abandon())) !== null;
    };
    expect(await isFree()).toBe(true);
    const silent = await session.beginFeed('tills/sales', 2_000);
    await silent.take(step);
    expect(await isFree()).toBe(false);
    await expect.poll(isFree).toBe(true);
    await expect(silent.commit()).rejects.toMatchObject({ reason: 'connection_lost' });
  });

  test('taking a feed entry reads only that row, even if outdated planner statistics show no backlog', async () => {
    const on = await open();
    await shop(on);
    await on.sql('analyze');
    await on.sql(`insert into "Mesh".chartmesh_inbox (cluster, kind, key, shard, body)
      select 'default', 'tills/sales', 'a', 0, '' from generate_series(1, 5000)`);
    const session = await lab.open(on.store, 'default');
    const steps = await session.firstSteps('tills/sales', ['a'], 25);
    const tx = await session.beginFeed('tills/sales', 60_000);
    const read = async () => {
      const { rows } = await tx.query(`select seq_tup_read + idx_tup_fetch as rows
        from pg_stat_xact_user_tables where relname = 'chartmesh_inbox'`);
      return Number(rows[0]?.rows);
    };
    const before = await read();
    for (const [at, step] of steps.entries()) await tx.take(step, steps.slice(at + 1));
    expect((await read().finally(() => tx.abandon())) - before).toBe(25);
  });

  test('a feed transaction prefetches entries only after its first one, and only a few small ones', async () => {
    const on = await open();
    await shop(on);
    await on.sql(`insert into "Mesh".chartmesh_inbox (cluster, kind, key, shard, body)
      select 'default', 'tills/sales', 'x', 0, repeat('x', case n when 4 then 20000 else n end)::bytea
      from generate_series(1, 10) n`);
    const unlockedSizes = () =>
      on.sql(`select length(body) from "Mesh".chartmesh_inbox where key = 'x'
        order by id for update skip locked`);
    const session = await lab.open(on.store, 'default');
    const steps = await session.firstSteps('tills/sales', ['x'], 25);
    const tx = await session.beginFeed('tills/sales', 60_000);
    const seen = [];
    for (const [at, step] of steps.slice(0, 4).entries()) {
      const body = await tx.take(step, steps.slice(at + 1));
      seen.push({ size: body?.length, unlocked: await unlockedSizes() });
    }
    await tx.abandon();
    expect(seen).toEqual([
      { size: 1, unlocked: [2, 3, 20_000, 5, 6, 7, 8, 9, 10] },
      { size: 2, unlocked: [20_000, 9, 10] },
      { size: 3, unlocked: [20_000, 9, 10] },
      { size: 20_000, unlocked: [] },
    ]);
  });

  test.each([
    ['has no rights on the inbox', []],
    [
      'sees no rows of the inbox',
      [
        'grant usage on schema "Mesh" to pg_monitor',
        'grant all on "Mesh".chartmesh_inbox to pg_monitor',
        'alter table "Mesh".chartmesh_inbox enable row level security',
      ],
    ],
  ])('a handler may switch to a role that %s', async (_, setup) => {
    const on = await open();
    const { feed, written, told } = await shop(on);
    for (const text of ['grant all on sales to pg_monitor', ...setup]) await on.sql(text);
    feed((_, tx) => tx.query('set local role pg_monitor'));
    await expect.poll(written).toEqual(ALL);
    expect(await on.sql('select id from "Mesh".chartmesh_inbox')).toEqual([]);
    expect(told).toEqual([]);
  });

  test('`tx.query` accepts options of `pg` such as `rowMode`, which query builders pass', async () => {
    const { feed } = await shop(await open());
    let result: unknown;
    feed(async (_, tx) => {
      const query = { text: 'select $1::integer', rowMode: 'array' };
      result = await tx.query(query, [7]);
    });
    await expect.poll(() => result).toMatchObject({ command: 'SELECT', rows: [[7]] });
  });

  describePgBouncer('behind PgBouncer', () => {
    test('only the failed transition is rolled back, and no session setting leaks to other clients of the pool', async () => {
      const on = await open(await lab.server.startBouncer());
      await expectHeldUp(on, record, 'threw', 'duplicate key');
      for (let turn = 0; turn < 10; turn += 1) {
        expect(await on.sql('show idle_in_transaction_session_timeout')).toEqual(['0']);
      }
    });
  });
});

describe('feeds on SQLite', () => {
  const open = async (isShared = false) => {
    const file = newFile();
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    const sql = async (text: string) => {
      if (!text.startsWith('select')) return [database.exec(text)];
      return database
        .prepare(text)
        .all({})
        .map((row) => Object.values(row ?? {})[0]);
    };
    return { store: sqliteStore(isShared ? database : file), sql };
  };

  onEachDatabase(open);

  test('a statement that rolls back the transaction implicitly (`insert or rollback`) causes no duplicate rows', async () => {
    const special: Handle = async (entry, tx) => {
      await tx.query("insert or rollback into sales (step) values ('b2')").catch(() => {});
      await record(entry, tx).catch(() => {});
    };
    await expectHeldUp(await open(), special, 'swallowed', 'UNIQUE');
  });

  test('inside a handler, calls that would wait for its own transaction fail with `would_wait`, while `send` and later calls work', async () => {
    const { tills, written, feed } = await shop(await open());
    const reasons: unknown[] = [];
    let later = () => {};
    const afterwards = new Promise<void>((resolve) => {
      later = resolve;
    });
    feed(async () => {
      const till = tills.get('a');
      const calls = [till.ask(sell(1)), till.snapshot(), tills.create('d'), tills.forget('c')];
      for (const call of [...calls, till.history()]) {
        reasons.push(await call.catch((error) => error.reason));
      }
      till.send(sell(1));
      void afterwards.then(() => tills.get('c').ask(sell(1)));
    });
    await expect.poll(written).toEqual([...ALL, 'a3'].sort());
    expect(reasons).toEqual(Array(5).fill('would_wait'));
    later();
    await expect.poll(written).toContain('c3');
  });

  test('the node keeps its lease and answers asks although every call of the handler hangs', async () => {
    const { tills, told, sql } = await shop(await open());
    const lives = await sql('select life from chartmesh_life where not gone');
    tills.feed('sales', never);
    for (let key = 0; told.length < 6; key += 1) await tills.get(`${key % 9}`).ask(sell(1));
    expect(await sql('select life from chartmesh_life where not gone')).toEqual(lives);
  });

  test('query parameters are converted as in PostgreSQL, and unsupported or missing ones throw a TypeError', async () => {
    const { feed } = await shop(await open());
    let seen: unknown;
    feed(async (_, tx) => {
      const text = 'select cast(? as text) a, ? b, ? c, ? d, hex(?) e';
      const { rows } = await tx.query(text, [7, true, undefined, new Date(0), Uint8Array.of(1)]);
      await tx.query('savepoint mine');
      const refusals = [];
      for (const values of [[{}], [], [2n ** 64n]]) {
        refusals.push(await tx.query('select ?', values).catch((error) => error.name));
        await tx.query('rollback to mine');
      }
      seen = [...rows, ...refusals];
    });
    const row = { a: '7', b: 1, c: null, d: '1970-01-01T00:00:00.000Z', e: '01' };
    await expect.poll(() => seen).toEqual([row, 'TypeError', 'TypeError', 'TypeError']);
  });

  describe('with a database connection that the application also uses', () => {
    test('the application’s own statements never run inside the transaction of a feed handler', async () => {
      const on = await open(true);
      const session = await on.store.open('default', systemClock);
      onTestFinished(() => session.close());
      await on.sql('create table notes (text text); pragma busy_timeout = 0');
      const feed = await session.beginFeed('tills/sales', 500);
      const note = () => on.sql("insert into notes values ('mine')");
      await expect(note().finally(() => feed.abandon())).rejects.toThrow('locked');
      await note();
      expect(await on.sql('select text from notes')).toEqual(['mine']);
    });

    test('only the failed transition is rolled back', async () => {
      await expectHeldUp(await open(true), record, 'threw', 'UNIQUE');
    });
  });
});
