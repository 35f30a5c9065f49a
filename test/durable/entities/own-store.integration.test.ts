import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine, sendTo } from 'xstate';
import {
  check,
  defineKind,
  entities,
  migrateAll,
  sqliteStore,
} from '../../../src/durable/index.ts';
import { openDatabase } from '../../../src/durable/store/sqlite/driver.ts';
import { createGuest } from '../../../src/index.ts';
import { entity } from '../../../src/machine.ts';
import { expose, web } from '../../../src/web/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';
import { options, parcelKind } from './own-store.fixtures.ts';

const order = createMachine({
  initial: 'open',
  entry: sendTo(entity('parcels', 'p'), { type: 'pack' }),
  states: { open: { on: { packed: 'ready' } }, ready: {} },
});

/** The node has `main` as its store, and the parcel `p` is in `own`. */
async function depot() {
  const files = { main: newFile(), own: newFile() };
  const node = await LocalNode.start({ nodeName: 'a', store: sqliteStore(files.main) });
  const store = sqliteStore(files.own);
  const parcels = entities(node.cluster, parcelKind, { store });
  await parcels.create('p');
  const open = async (file: string) => {
    const database = openDatabase(file);
    onTestFinished(() => void database.close());
    return database;
  };
  const [main, own] = [await open(files.main), await open(files.own)];
  const isPacked = () =>
    expect.poll(() => parcels.get('p').snapshot()).toHaveProperty('value', 'packed');
  return { node, files, store, parcels, main, own, isPacked };
}

describe('a kind with its own store', () => {
  test('exchanges messages with other kinds, and has history, lists and feeds', async () => {
    const { node, parcels, main, own } = await depot();
    own.exec('create table audit (event text)');
    parcels.feed('audit', ({ event }, tx) =>
      tx.query('insert into audit values (?)', [event.type]),
    );
    const orders = entities(node.cluster, defineKind({ name: 'orders', machine: order }));
    const created = await orders.create('o');
    await expect.poll(() => created.snapshot()).toHaveProperty('value', 'ready');

    expect((await parcels.get('p').history()).map(({ by }) => by)).toEqual([null, 'orders/o']);
    expect(await parcels.list({ in: 'packed', where: { depot: 'north' } })).toMatchObject([
      { key: 'p' },
    ]);
    await expect
      .poll(() => own.prepare('select event from audit').all({}))
      .toMatchObject([{ event: 'xstate.init' }, { event: 'pack' }]);
    const kinds = [main, own].map((each) =>
      each.prepare('select kind from chartmesh_entity').all({}),
    );
    expect(kinds).toMatchObject([[{ kind: 'orders' }], [{ kind: 'parcels' }]]);
  });

  test.each(['node', 'guest'])(
    'accepts the posts of a %s in transactions of its database',
    async (by) => {
      const { node, files, parcels, main, own, isPacked } = await depot();
      const guest = await createGuest({ store: sqliteStore(files.main) });
      onTestFinished(() => guest.stop());
      // A store for the same path would be the node's own object, which is open already.
      const store = sqliteStore(own);
      const poster = by === 'node' ? parcels : entities(guest, parcelKind, { store });
      await poster.started;
      const postIn = (tx: typeof own) => {
        tx.exec('begin');
        try {
          return poster.get('p').post({ type: 'pack' }, { tx });
        } finally {
          tx.exec('commit');
        }
      };
      expect(() => postIn(main)).toThrow(expect.objectContaining({ reason: 'other_database' }));
      await postIn(own);
      await isPacked();
      // A guest takes no lease.
      expect(own.prepare('select name from chartmesh_life').all({})).toMatchObject([
        { name: node.id },
      ]);
    },
  );

  test('is reached by commands through the store of the nodes', async () => {
    const { files, isPacked } = await depot();
    const args = ['send', 'parcels', 'pack', '--state', 'empty', '--yes', '--store', files.main];
    expect(await callProgram(args)).toMatchObject({ code: 0, stdout: '1 of 1 entity done\n' });
    await isPacked();
  });

  test('is reached by browsers', async () => {
    const { parcels, isPacked } = await depot();
    const rules = { events: { pack: null }, read: () => true, send: () => true, view: () => ({}) };
    const api = web({ caller: () => ({ id: 'ann' }), kinds: { parcels: expose(parcels, rules) } });
    const body = JSON.stringify({
      kind: 'parcels',
      key: 'p',
      event: { type: 'pack' },
      once: 'one',
    });
    const headers = { 'content-type': 'application/json' };
    const response = await api(
      new Request('http://127.0.0.1/api/ask', { method: 'POST', headers, body }),
    );
    expect(response.status).toBe(200);
    await isPacked();
  });

  test('is checked and migrated in that store', async () => {
    const { node, parcels, store } = await depot();
    await parcels.stop();
    const next = defineKind({ ...options, version: 2, migrate: { 1: {} } });
    expect(await check(next, { store })).toMatchObject({ ok: true, total: 1, outdated: 1 });
    await entities(node.cluster, next, { store }).started;
    expect(await migrateAll(next, { store })).toMatchObject({ ok: true, migrated: 1 });
  });
});
