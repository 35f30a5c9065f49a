/** Nodes and their posts around a `chartmesh move`, on real databases. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { usePostgres } from '../../durable/store/postgres/lab.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { describePostgres } from '../../support/postgres-server.ts';

const machine = createMachine({
  context: { seen: [] as number[] },
  on: { add: { actions: assign({ seen: ({ context, event }) => [...context.seen, event.n] }) } },
});
const ledgerKind = defineKind({ name: 'ledgers', machine, input: () => undefined });
const orderKind = defineKind({ name: 'orders', machine });
const PATIENT = { timeoutMs: 60_000 };
const add = (n: number) => ({ type: 'add', n });

describePostgres('a kind that `chartmesh move` moves to another database', () => {
  const lab = usePostgres();

  async function newDatabase() {
    const options = await lab.database();
    const url = `postgres://test@/${options.database}?host=${lab.server.options.host}`;
    const store = postgresStore(lab.pool(options));
    return { url, options, store, sql: (text: string) => lab.sql(options, text) };
  }

  async function startNode(nodeName: string, store: EntityStore, leaseMs = 60_000) {
    const { cluster } = await LocalNode.start({ nodeName, store, leaseMs });
    const troubles: string[] = [];
    cluster.events$.subscribe((event) => {
      if (event.type === 'entity.troubled') troubles.push(String(event.error));
      if (event.type === 'store.rewound') troubles.push(event.type);
    });
    const serve = (own?: EntityStore) => entities(cluster, ledgerKind, own && { store: own });
    return {
      cluster,
      troubles,
      serve,
      byName: () => entities(cluster, { name: 'ledgers' }).get('l-1'),
    };
  }

  async function move(from: { url: string }, to: { url: string }) {
    const args = ['move', 'ledgers', '--store', from.url, '--to', to.url, '--yes'];
    expect(await callProgram(args)).toMatchObject({ code: 0 });
  }

  /** The ledger `l-1` has seen the event 1 in the store `main`. */
  async function servedLedgers(leaseMs?: number) {
    const [main, own] = [await newDatabase(), await newDatabase()];
    const worker = await startNode('worker', main.store, leaseMs);
    const ledgers = worker.serve();
    await ledgers.get('l-1').ask(add(1), PATIENT);
    return { main, own, worker, ledgers };
  }

  /** Serves the kind as the store of another node, which does not know the kind's entities. */
  async function serveOnce(store: EntityStore) {
    const early = await startNode('early', store);
    await early.serve().started;
    await early.cluster.stop();
  }

  const seenBy = (ledgers: ReturnType<Awaited<ReturnType<typeof startNode>>['serve']>) =>
    expect.poll(async () => (await ledgers.get('l-1').snapshot(PATIENT))?.context.seen);

  const BY_SQL = (n: number) => `insert into chartmesh_inbox (cluster, kind, key, event)
    values ('default', 'ledgers', 'l-1', '{"type":"add","n":${n}}')`;

  test('receives the posts that were inserted into the old store before the posts that its new node makes', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    await move(main, own);
    await main.sql(BY_SQL(2));
    const moved = worker.serve(own.store);
    await moved.get('l-1').post(add(3), PATIENT);
    await seenBy(moved).toEqual([1, 2, 3]);
  });

  test('receives the posts of one process in order, and also a post to the old store that commits late', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    const web = await startNode('web', main.store);
    await ledgers.stop();
    await expect
      .poll(() =>
        web
          .byName()
          .snapshot({ timeoutMs: 200 })
          .catch(({ reason }) => reason),
      )
      .toBe('not_served');
    await web.byName().post(add(2), PATIENT);
    await move(main, own);
    await web.byName().post(add(3), PATIENT);
    // The insert of a post has drawn its id, and commits once the new store has been announced.
    const late = await lab.client(main.options);
    await late.query(`begin; ${BY_SQL(4)}`);
    const moved = worker.serve(own.store);
    await seenBy(moved).toEqual([1, 2, 3]);
    await web.byName().ask(add(5), PATIENT);
    await late.query('commit');
    await web.byName().post(add(6), PATIENT);
    await seenBy(moved).toEqual([1, 2, 3, 5, 4, 6]);
    expect([...web.troubles, ...worker.troubles]).toEqual([]);
  });

  test('cannot be moved while a node serves it, and the refusal estimates the downtime', async () => {
    const { main, own, worker } = await servedLedgers(15_000);
    const args = ['move', 'ledgers', '--store', main.url, '--to', own.url, '--yes'];
    expect((await callProgram(args)).stderr).toMatch(
      /Stop the kind on all nodes.* takes less than a minute by estimate/,
    );
    expect(worker.troubles).toEqual([]);
  });

  test('receives a post that is inserted with SQL into the old store, even if that store has no kinds left', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    await move(main, own);
    const moved = worker.serve(own.store);
    await moved.started;
    await main.sql(BY_SQL(2));
    await seenBy(moved).toEqual([1, 2]);
  });

  test('cannot be served from a store other than the move’s target, until another move takes it there', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.forget('l-1', PATIENT);
    await ledgers.stop();
    await main.sql('delete from chartmesh_entity');
    await move(main, { url: `${own.url}&schema=typo` });
    const refused = worker.serve(own.store);
    await expect(refused.started).rejects.toMatchObject({
      reason: 'moved',
      message: expect.stringContaining(
        `has moved to postgres://localhost/${own.options.database}?schema=typo, and would be empty in the schema "public" of the database "${own.options.database}"`,
      ),
    });
    await refused.stop();
    await move({ url: `${own.url}&schema=typo` }, own);
    await worker.serve(own.store).started;
  });

  test('cannot be served from a third store that served it before the move, and the SQL in the error’s hint lifts the refusal', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    await serveOnce(own.store);
    await move(main, await newDatabase());
    await main.sql(`insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
      select 'other', kind, key, born, revision, at, body from chartmesh_history
      where key = 'move/ledgers'`);
    const refused = worker.serve(own.store);
    const hint = await refused.started.then(
      () => 'served',
      ({ hint }) => hint,
    );
    await refused.stop();
    await main.sql(/delete from .*'/.exec(hint)?.[0] ?? expect.unreachable(hint));
    await worker.serve(own.store).started;
    const marks = await main.sql(`select cluster from chartmesh_history where key like 'move/%'`);
    expect(marks).toEqual([['other']]);
  });

  /** The ledgers have moved from `main` to `own`, and from there to `last`. */
  async function movedTwice() {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    const last = await newDatabase();
    await move(main, own);
    await move(own, last);
    return { main, own, last, worker };
  }

  type Moved = Awaited<ReturnType<typeof movedTwice>>;
  type Database = Moved['own'];
  type Ledger = ReturnType<ReturnType<Moved['worker']['serve']>['get']>;
  const REFUSED = { name: 'EntityError', delivered: 'no', cause: { reason: 'moved' } };
  const WAITING = 'select kind from chartmesh_inbox';

  /**
   * Expects a post to be refused both without a transaction and in a transaction of that database.
   */
  async function expectRefusals(ledger: Ledger, database: Database) {
    await expect(ledger.post(add(8), PATIENT)).rejects.toMatchObject(REFUSED);
    const tx = await lab.client(database.options);
    await tx.query('begin');
    await expect(ledger.post(add(9), { ...PATIENT, tx })).rejects.toMatchObject(REFUSED);
    await tx.query('commit');
    expect(await database.sql(WAITING)).toEqual([]);
  }

  test('refuses a post from a node that is configured with its former store, until that node can route the post to the current store', async () => {
    const { main, own, last, worker } = await movedTwice();
    const stale = await startNode('stale', main.store);
    const refused = stale.serve(own.store);
    const ledger = refused.get('l-1');
    await expect(ledger.post(add(9), PATIENT)).rejects.toMatchObject(REFUSED);
    await expect(refused.started).rejects.toMatchObject({ reason: 'moved' });
    const moved = worker.serve(last.store);
    // The stale node can read the ledger once it knows the node that serves it.
    await seenBy(refused).toEqual([1]);
    await ledger.post(add(2), PATIENT);
    expect(await own.sql(WAITING)).toEqual([]);
    await seenBy(moved).toEqual([1, 2]);
  });

  test('refuses a post that is still connecting to a former store when its node finds out about the move', async () => {
    const { main, own } = await movedTwice();
    const stale = await startNode('stale', main.store);
    let connected: Promise<unknown> | undefined;
    const ledgers = stale.serve({
      ...own.store,
      open: async (...call) => {
        await connected;
        return own.store.open(...call);
      },
    });
    // The post opens the store at once, and the node in a later microtask.
    connected = ledgers.started.catch(() => {});
    const posted = ledgers.get('l-1').post(add(9), PATIENT);
    connected = undefined;
    await expect(posted).rejects.toMatchObject(REFUSED);
    expect(await own.sql(WAITING)).toEqual([]);
  });

  test('refuses posts to a store that is not the move’s target, even if that store has served the kind before', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    await serveOnce(own.store);
    await move(main, await newDatabase());
    const refused = worker.serve(own.store);
    await expect(refused.started).rejects.toMatchObject({ reason: 'moved' });
    await expectRefusals(refused.get('l-1'), own);
  });

  test('refuses a post to a former store, even if the posting node stops the kind at the same time', async () => {
    const { main, own } = await movedTwice();
    const ledgers = (await startNode('stale', main.store)).serve(own.store);
    const posted = ledgers.get('l-1').post(add(9), PATIENT);
    await Promise.all([expect(posted).rejects.toMatchObject(REFUSED), ledgers.stop()]);
    expect(await own.sql(WAITING)).toEqual([]);
  });

  describe('on a node that has not joined the cluster', () => {
    const SECRET = 'x'.repeat(32);

    /**
     * Returns the ledger as the node `apart` sees it. That node is isolated and serves no kind,
     * because it cannot connect to `first`, which has another secret and takes precedence.
     */
    async function ledgerIn(store: EntityStore, { main, worker }: Moved) {
      await worker.cluster.stop();
      const first = new LocalNode({ nodeName: 'first', store: main.store });
      const apart = new LocalNode({ nodeName: 'apart', store: main.store, clusterSecret: SECRET });
      entities(first.cluster, orderKind);
      const ledgers = entities(apart.cluster, ledgerKind, { store });
      for (const node of [first, apart]) {
        onTestFinished(() => node.cluster.stop());
        await node.start();
      }
      return { ledger: ledgers.get('l-1'), first };
    }

    test('accepts posts to its current store', async () => {
      const moved = await movedTwice();
      const { store, sql } = moved.last;
      const { ledger, first } = await ledgerIn(store, moved);
      await Promise.all([ledger.post(add(2), PATIENT), ledger.post(add(3), PATIENT)]);
      expect(await sql(WAITING)).toEqual([['ledgers'], ['ledgers']]);
      await seenBy(entities(first.cluster, ledgerKind, { store })).toEqual([1, 2, 3]);
    });

    test.each(['has left', 'was never in'])('refuses posts to a store that it %s', async (how) => {
      const moved = await movedTwice();
      const wrong = how === 'has left' ? moved.own : await newDatabase();
      const { ledger } = await ledgerIn(wrong.store, moved);
      await expectRefusals(ledger, wrong);
    });

    test('refuses posts to a store that accepted one before, after the kind has moved again', async () => {
      const moved = await movedTwice();
      const { ledger } = await ledgerIn(moved.last.store, moved);
      await ledger.post(add(2), PATIENT);
      await move(moved.last, await newDatabase());
      await expectRefusals(ledger, moved.last);
    });
  });

  test('gets no new shard rows in the old store, and shard rows that release 0.3.0 creates there cause no error report', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    const orders = entities(worker.cluster, orderKind);
    await orders.started;
    await ledgers.stop();
    await move(main, own);
    const session = await main.store.open('default', systemClock);
    onTestFinished(() => session.close());
    await session.join(7, 'stopped', [{ kind: 'ledgers', version: 0 }], 4);
    await session.end(7, null);
    expect(await main.sql(`select shard from chartmesh_shard where kind = 'ledgers'`)).toEqual([]);

    await worker.cluster.stop();
    await main.sql(`insert into chartmesh_shard (cluster, kind, shard)
      select 'default', 'ledgers', generate_series(0, 255)`);
    const other = await startNode('other', main.store);
    const kept = entities(other.cluster, orderKind);
    await kept.started;
    const third = await startNode('third', main.store);
    await third.serve(own.store).get('l-1').ask(add(2), PATIENT);
    // A node reads the shards of its store when another one joins it there.
    await entities(third.cluster, orderKind).started;
    await third.cluster.stop();
    await kept.create('o-1', undefined, PATIENT);
    expect([...worker.troubles, ...other.troubles, ...third.troubles]).toEqual([]);
  });
});
