/** `chartmesh move` with real processes that are killed or frozen, or that run an older release. */
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { run } from '../../harness/child-process.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { AppScene } from './app.ts';
import type { Place } from './kinds.mjs';
import { type Build, folderOf } from './member.ts';
import {
  describePostgresClusters,
  type MixedCluster,
  sqliteCluster,
  stop,
} from './mixed-cluster.ts';
import { describeDeploys, describeLastRelease, describeUpgrades } from './release.ts';

type Sent = { type: string; n: unknown };

const DIE_AT = fileURLToPath(new URL('die-at.mjs', import.meta.url));

/** The statement after which a run is killed, and on which side of its commit. */
const KILLS = [
  ['"arriving"', 'before'],
  ['"arriving"', 'after'],
  ['insert into chartmesh_entity', 'after'],
  ['insert into chartmesh_dead', 'before'],
  ['insert into chartmesh_inbox.*overriding', 'after'],
  ['set cargo = null', 'before'],
  ['"lastId"', 'after'],
  ['count.* filter .*from chartmesh_history', 'after'],
  ['"taken"', 'before'],
  ['"taken"', 'after'],
  ['insert into chartmesh_shard', 'before'],
] as const;

function urlOf({ store }: MixedCluster): string {
  if (typeof store === 'string') return store;
  const { user, database, host } = store as Record<string, string>;
  return `postgres://${user}@/${database}?host=${host}`;
}

function move(
  from: MixedCluster,
  to: MixedCluster,
  kill?: (typeof KILLS)[number],
  build: Build = 'today',
) {
  const main = join(folderOf(build), 'dist/cli/main.js');
  const args = [main, 'move', 'parcels', '--store', urlOf(from), '--to', urlOf(to), '--yes'];
  const env = { ...process.env, DIE_AT: kill?.[0], DIE_WHEN: kill?.[1] };
  return run(process.execPath, kill ? ['--import', DIE_AT, ...args] : args, { env });
}

/**
 * `parcels` moves. `orders` stays in the source, and `vans` is in the target. Both pass numbers on
 * to a parcel. An order can run a parcel as its child, and a parcel an order.
 */
async function program(scene: AppScene, target?: Place['store']) {
  const { cluster, durable, machine, xstate, openStore } = scene;
  const other = await openStore(target ?? '');
  const kindOf = (name: string, child: string, extra = {}) => {
    const log = xstate.assign({
      log: ({ context, event }: { context: { log: unknown[] }; event: object }) => [
        ...context.log,
        Reflect.get(event, 'n'),
      ],
    });
    const config: object = {
      context: ({ input }: { input?: { key?: string } }) => ({ key: input?.key, log: [] }),
      initial: 'open',
      on: {
        note: { actions: log },
        pass: {
          actions: xstate.sendTo(machine.entity('parcels', 'p'), ({ event }) => ({
            type: 'note',
            n: Reflect.get(event, 'n'),
          })),
        },
        finish: '.done',
      },
      states: {
        open: { on: { hold: 'held', run: 'running', a: { actions: log }, b: { actions: log } } },
        held: { meta: { defer: ['a', 'b'] }, on: { release: 'open' } },
        running: {
          invoke: {
            src: machine.runEntity(child, { cancel: null }),
            input: { key: 'child', input: {} },
            onDone: 'done',
          },
        },
        done: { type: 'final' },
      },
    };
    const built = xstate.createMachine(config) as import('xstate').AnyStateMachine;
    return durable.defineKind({ name, machine: built, input: (key) => ({ key }), ...extra });
  };
  const parcelKind = kindOf('parcels', 'orders', {
    history: { keepMs: 3_600_000 },
    feeds: ['audit'],
    maxDeferred: 1_000,
    index: { notes: ({ context }: { context: { log: unknown[] } }) => context.log.length },
  });
  const troubles: string[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'entity.troubled') troubles.push(String(event.error));
  });
  const orders = durable.entities(cluster, kindOf('orders', 'parcels'));
  const vans = durable.entities(cluster, kindOf('vans', 'parcels'), { store: other });
  const app = {
    orders,
    vans,
    troubles,
    fed: [] as number[],
    parcels: durable.entities(cluster, parcelKind),
    /**
     * Serves `parcels` from that store. Resolves to 'served', or to the error if the store refuses.
     */
    serve: async (where: 'source' | 'target') => {
      await app.parcels.stop();
      app.parcels = durable.entities(
        cluster,
        parcelKind,
        where === 'target' ? { store: other } : {},
      );
      return app.parcels.started.then(() => 'served', String);
    },
    logOf: async (key: string) => (await app.parcels.get(key).snapshot())?.context.log,
  };
  await Promise.all([orders.started, vans.started, app.parcels.started]);
  return app;
}

/** Serves one kind, from the cluster's store or from the store `at`. */
async function serveOne(
  { cluster, durable, xstate, openStore }: AppScene,
  { name = 'parcels', at }: { name?: string; at?: Place['store'] } = {},
) {
  const kind = durable.defineKind({ name, machine: xstate.createMachine({}) });
  const served = durable.entities(cluster, kind, at ? { store: await openStore(at) } : {});
  await served.started;
  return { served };
}

const upTo = (count: number) => Array.from({ length: count }, (_, n) => n);

async function rowsOfParcels(site: MixedCluster) {
  const counts = ['entity', 'field', 'history', 'dead', 'inbox', 'shard'].map(
    (table) => `(select count(*) from chartmesh_${table} where kind like 'parcels%')`,
  );
  return Number((await site.query(`select ${counts.join(' + ')} as count`))[0]?.count);
}

describePostgresClusters((openCluster) => {
  for (const type of ['PostgreSQL', 'SQLite']) {
    const name = `a kind moves from ${type} without loss, although the command is killed in each phase and others keep sending`;
    test(name, { timeout: 300_000 }, async () => {
      const from = type === 'SQLite' ? sqliteCluster() : await openCluster();
      const to = await openCluster();
      const node = await from.startApp('today', 'a', program, { input: to.store });
      await node.call(async ({ orders, parcels }) => {
        await parcels.get('p').post({ type: 'note', n: 'first' }, { once: 'first' });
        await parcels.get('held').post({ type: 'hold' });
        // Beyond 100, deferred events wait in the inbox.
        for (let n = 0; n < 330; n += 1) {
          await parcels.get('held').post({ type: n % 5 === 0 ? 'b' : 'a', n });
        }
        await parcels.create('gone');
        await parcels.forget('gone');
        await parcels.get('over').post({ type: 'finish' });
        await parcels.get('over').post({ type: 'note', n: 'late' });
        await orders.get('parent').post({ type: 'run' });
        await parcels.get('parent').post({ type: 'run' });
      });
      const settled = `select key from chartmesh_entity where key = 'child'
        and not exists (select 1 from chartmesh_inbox where kind = 'parcels')`;
      await expect.poll(() => from.query(settled)).toHaveLength(2);
      expect((await move(from, to)).stderr).toMatch(/the node a@\S+ serves "parcels" from/);
      await node.call(({ parcels }) => parcels.stop());
      const entities = `select key, state, cast(since as text) as since, cast(tag as text) as tag
        from chartmesh_entity where kind = 'parcels' order by key`;
      const before = await from.query(entities);
      expect(before.map(({ key }) => key)).toEqual([
        'child',
        'gone',
        'held',
        'over',
        'p',
        'parent',
      ]);
      const queues = `select kind, cast(count(*) as integer) as count from chartmesh_inbox
        where kind like 'parcels/%' group by kind order by kind`;
      const queued = await from.query(queues);
      expect(queued.map(({ kind }) => kind)).toEqual(['parcels//a', 'parcels//b', 'parcels/audit']);

      let rounds = 0;
      const send = () =>
        node.call(async ({ orders, vans, parcels }, n) => {
          await orders.get('o').ask({ type: 'pass', n: `order ${n}` } as Sent);
          await vans.get('v').ask({ type: 'pass', n: `van ${n}` } as Sent);
          await parcels.get('p').post({ type: 'note', n: `post ${n}` }, { once: `post ${n}` });
        }, rounds++);
      await node.call(({ orders }) => orders.get('child').post({ type: 'finish' }));
      for (const kill of KILLS) {
        await send();
        const { status, stderr } = await move(from, to, kill);
        expect({ kill, status }, stderr).toEqual({ kill, status: null });
        expect(await node.call(({ serve }) => serve('source'))).toMatch(/"parcels" (is|has) /);
        if (kill === KILLS[0]) continue;
        expect(await node.call(({ serve }) => serve('target'))).toContain('is being moved from');
        await node.call(({ serve }) => serve('source'));
      }
      const [last] = await Promise.all([move(from, to), send().then(send)]);
      expect(last.status, last.stderr).toBe(0);
      expect(await to.query(entities)).toEqual(before);
      expect(await to.query(queues)).toEqual(queued);
      expect(await node.call(({ serve }) => serve('source'))).toContain('"parcels" has moved to');

      await from.query(`insert into chartmesh_inbox (cluster, kind, key, once, event) values
        ('default', 'parcels', 'p', 'first', '{"type":"note","n":"first"}'),
        ('default', 'parcels', 'p', 'sql', '{"type":"note","n":"sql"}'),
        ('default', 'parcels', 'p', 'sql', '{"type":"note","n":"sql"}')`);
      expect(await node.call(({ serve }) => serve('target'))).toBe('served');
      const log = (): Promise<string[]> => node.call(({ logOf }) => logOf('p'));
      await expect.poll(log).toHaveLength(3 * rounds + 2);
      for (const sender of ['order', 'van', 'post']) {
        const own = (await log()).filter((line) => line.startsWith(sender));
        expect(own).toEqual(upTo(rounds).map((n) => `${sender} ${n}`));
      }
      const found = await node.call(async (app) => {
        const { orders, parcels } = app;
        parcels.feed('audit', ({ key, seq }) => void (key === 'p' && app.fed.push(seq)));
        await parcels.get('held').post({ type: 'release' });
        await parcels.get('child').post({ type: 'finish' });
        await Promise.all([orders.get('parent').result(), parcels.get('parent').result()]);
        return {
          dead: (await parcels.deadLetters()).map(({ key }) => key),
          history: (await parcels.get('p').history()).length,
          withoutNotes: await parcels.count({ where: { notes: 0 }, status: 'done' } as object),
        };
      });
      expect(found).toEqual({ dead: ['over'], history: 3 * rounds + 3, withoutNotes: 3 });
      await expect.poll(() => node.call(({ logOf }) => logOf('held'))).toHaveLength(330);
      expect(await node.call(({ logOf }) => logOf('held'))).toEqual(upTo(330));
      const seqs = upTo(3 * rounds + 3).map((n) => n + 1);
      await expect.poll(() => node.call(({ fed }) => fed)).toEqual(seqs);
      await expect.poll(() => rowsOfParcels(from)).toBeLessThanOrEqual(256);
      expect(await from.query(`select key from chartmesh_inbox where kind = 'parcels'`)).toEqual(
        [],
      );
    });
  }

  test('a node that was frozen during `chartmesh move` stops serving the kind, and reports where it has moved', async () => {
    const [from, to] = [await openCluster(), await openCluster()];
    const config = { leaseMs: 3_000 };
    const node = await from.startApp('today', 'a', program, { input: to.store, config });
    await node.call(({ parcels }) => parcels.get('p').ask({ type: 'note', n: 1 } as Sent));
    node.freeze();
    expect((await move(from, to)).status).toBe(0);
    node.thaw();
    await node.call(({ parcels }) =>
      parcels
        .get('p')
        .ask({ type: 'note', n: 2 } as Sent, { timeoutMs: 2_000 })
        .catch(() => {}),
    );
    await expect
      .poll(() => node.call(({ troubles }) => troubles.join()))
      .toContain('the kind "parcels" has moved to postgres://');
    expect(await from.query(`select key from chartmesh_entity where kind = 'parcels'`)).toEqual([]);
    expect(await node.call(({ serve }) => serve('target'))).toBe('served');
    expect(await node.call(({ logOf }) => logOf('p'))).toEqual([1]);
  });

  describeUpgrades('`chartmesh move`', '0.1.0-c', (release) => {
    test.each(['PostgreSQL', 'SQLite'])(
      'moves the entities that the release has stored in %s',
      async (type) => {
        const from = type === 'SQLite' ? sqliteCluster() : await openCluster();
        const to = await openCluster();
        const old = await from.startApp(release, 'a', serveOne);
        await old.call(async ({ served }) => void (await served.create('k')));
        await stop(old);
        expect((await move(from, to)).stdout).toContain('chartmesh_entity: 1 row\n');
        const today = await from.startApp('today', 'b', serveOne, { input: { at: to.store } });
        expect(await today.call(({ served }) => served.list())).toMatchObject([{ key: 'k' }]);
      },
    );
  });

  describeDeploys('the marks of `chartmesh move`', '0.3.0', (mover, next) => {
    test('an empty kind that has moved twice is served from its last store, and can be moved back', {
      timeout: 300_000,
    }, async () => {
      const [main, second, third] = [await openCluster(), await openCluster(), await openCluster()];
      await stop(await main.startApp(mover, 'a', serveOne));
      expect(await move(main, second, undefined, mover)).toMatchObject({ status: 0 });
      expect(await move(second, third, undefined, mover)).toMatchObject({ status: 0 });
      const node = await main.startApp(next, 'b', serveOne, { input: { at: third.store } });
      await node.call(async ({ served }) => void (await served.create('k')));
      await stop(node);
      expect((await move(third, second, undefined, next)).stdout).toContain('_entity: 1 row\n');
      const last = await main.startApp(next, 'c', serveOne, { input: { at: second.store } });
      expect(await last.call(({ served }) => served.list())).toMatchObject([{ key: 'k' }]);
    });
  });

  describeLastRelease('`chartmesh move` in a cluster with release', () => {
    test.each([
      [LAST_RELEASE, 'today'],
      ['today', LAST_RELEASE],
    ] as const)(
      'the command of %s moves a kind while a node of %s serves another one',
      async (mover, build) => {
        const [from, to] = [await openCluster(), await openCluster()];
        const first = await from.startApp(build, 'a', serveOne);
        await first.call(async ({ served }) => void (await served.create('k')));
        await stop(first);
        await from.startApp(build, 'b', serveOne, { input: { name: 'orders' } });
        const { stdout, stderr } = await move(from, to, undefined, mover);
        expect(stdout, stderr).toContain('chartmesh_entity: 1 row\n');
      },
    );
  });
});
