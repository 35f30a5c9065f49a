/** Nodes and their posts around a `chartmesh move`, on real databases. */
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, postgresStore } from '../../src/durable/index.ts';
import type { EntityStore } from '../../src/durable/store/entity-store.ts';
import { systemClock } from '../../src/system/clock.ts';
import { usePostgres } from '../durable/store/postgres/lab.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';
import { describePostgres } from '../support/postgres-server.ts';

const machine = createMachine({
  context: { seen: [] as number[] },
  on: { add: { actions: assign({ seen: ({ context, event }) => [...context.seen, event.n] }) } },
});
const ledgerKind = defineKind({ name: 'ledgers', machine, input: () => undefined });
const orderKind = defineKind({ name: 'orders', machine });
const PATIENT = { timeoutMs: 60_000 };
const add = (n: number) => ({ type: 'add', n });

describePostgres('a moved kind', () => {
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

  const seenBy = (ledgers: ReturnType<Awaited<ReturnType<typeof startNode>>['serve']>) =>
    expect.poll(async () => (await ledgers.get('l-1').snapshot(PATIENT))?.context.seen);

  const BY_SQL = (n: number) => `insert into chartmesh_inbox (cluster, kind, key, event)
    values ('default', 'ledgers', 'l-1', '{"type":"add","n":${n}}')`;

  test('gets the posts that reached the old store before those of its new node', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    await move(main, own);
    await main.sql(BY_SQL(2));
    const moved = worker.serve(own.store);
    await moved.get('l-1').post(add(3), PATIENT);
    await seenBy(moved).toEqual([1, 2, 3]);
  });

  test('gets the posts of one process in order, although one commits late', async () => {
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

  test('is not moved while it runs, and the refusal estimates the downtime', async () => {
    const { main, own, worker } = await servedLedgers(15_000);
    const args = ['move', 'ledgers', '--store', main.url, '--to', own.url, '--yes'];
    expect((await callProgram(args)).stderr).toMatch(
      /Stop the kind on all nodes.* takes less than a minute by estimate/,
    );
    expect(worker.troubles).toEqual([]);
  });

  test('gets a post by SQL to the old store, although no kind is left there', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    await move(main, own);
    const moved = worker.serve(own.store);
    await moved.started;
    await main.sql(BY_SQL(2));
    await seenBy(moved).toEqual([1, 2]);
  });

  test('is refused in any other store, until a further move takes it there', async () => {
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

  test('is refused in a store that has served it before the move, with a remedy', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    const early = worker.serve(own.store);
    await early.started;
    await early.stop();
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

  test('takes no post of a stale node into a store that nobody reads', async () => {
    const { main, own, worker, ledgers } = await servedLedgers();
    await ledgers.stop();
    const last = await newDatabase();
    await move(main, own);
    await move(own, last);
    const stale = await startNode('stale', main.store);
    const ledger = stale.serve(own.store).get('l-1');
    await expect(ledger.post(add(9), PATIENT)).rejects.toMatchObject({
      delivered: 'no',
      cause: { reason: 'moved' },
    });
    const moved = worker.serve(last.store);
    await moved.started;
    await ledger.post(add(2), PATIENT);
    expect(await own.sql('select kind from chartmesh_inbox')).toEqual([]);
    await seenBy(moved).toEqual([1, 2]);
  });

  test('gets no shards in the old store, and those of release 0.3.0 raise no alarm', async () => {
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
