/** Nodes record the retention periods of a kind in the store, and delay a shortening by a day. */
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import type { App, AppScene } from './app.ts';
import type { Build } from './member.ts';
import { describeStores, type MixedCluster, stop } from './mixed-cluster.ts';
import { describeDeploys, describeLastRelease, describeUpgrades } from './release.ts';

const DAY_MS = 86_400_000;
const LONG_MS = 90 * DAY_MS;
/** On a busy host, a shorter lease could expire while its node still runs. */
const config = { leaseMs: 600_000 };

async function program({ cluster, durable, xstate }: AppScene, keepMs?: number) {
  const machine = xstate.createMachine({
    initial: 'open',
    states: { open: { on: { close: 'closed' } }, closed: { type: 'final' } },
  });
  const history = { keepMs: keepMs ?? Infinity };
  const kind = durable.defineKind({ name: 'orders', machine, forgetAfterMs: keepMs, history });
  const orders = durable.entities(cluster, kind);
  await orders.started;
  return { orders };
}

type Shop = App<ReturnType<typeof program>>;

function close({ call }: Shop, ...keys: string[]) {
  return call(async ({ orders }, ids) => {
    const options = { timeoutMs: 30_000 };
    for (const id of ids) {
      await (await orders.create(id, undefined, options)).ask({ type: 'close' }, options);
    }
  }, keys);
}

/** The number of history entries of each order, as the node reads them. */
function historiesOn({ call }: Shop) {
  return call(async ({ orders }) => {
    const keys = (await orders.list()).map(({ key }) => key);
    return Promise.all(keys.map(async (key) => (await orders.get(key).history()).length));
  });
}

async function remembered(site: MixedCluster) {
  const rows = await site.query(
    `select kind, at, body from chartmesh_history where kind = '' or key = 'retention/orders'`,
  );
  const body = rows.find(({ kind }) => kind === '/')?.body;
  const schedules = body instanceof Uint8Array ? JSON.parse(Buffer.from(body).toString()) : {};
  return { ...schedules, historyMs: Number(rows.find(({ kind }) => kind === '')?.at) };
}

/** Moves the stored timestamps a month back, so that a shorter retention would delete the rows. */
async function age(site: MixedCluster) {
  const month = 30 * DAY_MS;
  await site.query(`update chartmesh_history set at = at - ${month} where kind = 'orders'`);
  await site.query(`update chartmesh_entity set since = since - ${month}, due = due - ${month}`);
}

const PENDING = { keepMs: 90, shortening: { since: expect.any(Number) } };
const SHORTENING = { entities: PENDING, history: PENDING, historyMs: LONG_MS };

/** Leaves two orders that finished a month ago, and are kept for 90 days. */
async function leaveOrders(site: MixedCluster, build: Build): Promise<void> {
  const first = await site.startApp(build, 'a', program, { input: LONG_MS });
  await close(first, 'o-1', 'o-2');
  await stop(first);
  await age(site);
}

describeUpgrades('a shorter retention', '0.1.0-c', (release) => {
  describeStores((openCluster) => {
    test('deletes nothing for a day', async () => {
      const site = await openCluster();
      await leaveOrders(site, release);
      const typo = await site.startApp('today', 'b', program, { config, input: 90 });
      await expect.poll(() => remembered(site)).toMatchObject(SHORTENING);
      const { until, since } = (await remembered(site)).entities.shortening;
      expect(until - since).toBe(DAY_MS);
      expect(await historiesOn(typo)).toEqual([2, 2]);
    });
  });
});

describeDeploys('a finished entity', '0.1.0-c', (from, to) => {
  describeStores((openCluster) => {
    test('is deleted after its `forgetAfterMs`', async () => {
      const site = await openCluster();
      const first = await site.startApp(from, 'a', program, { input: 2_000 });
      await close(first, 'o-1');
      await first.kill();
      await site.startApp(to, 'a', program, { input: 2_000, replaces: first });
      await expect.poll(() => site.list('orders')).toEqual([]);
    });
  });
});

describeLastRelease('the retention periods that are recorded in the store, with release', () => {
  describeStores((openCluster) => {
    test('a rollback and another upgrade do not restart the one-day delay of a shortening', async () => {
      const site = await openCluster();
      await leaveOrders(site, 'today');
      const typo = await site.startApp('today', 'b', program, { config, input: 90 });
      await expect.poll(() => remembered(site)).toMatchObject(SHORTENING);
      await stop(typo);
      const { entities, history } = await remembered(site);

      for (const build of [LAST_RELEASE, 'today'] as const) {
        const node = await site.startApp(build, 'c', program, { config, input: 90 });
        expect(await historiesOn(node)).toEqual([2, 2]);
        await stop(node);
        expect(await remembered(site)).toMatchObject({ entities, history });
      }
    });

    test.each([
      [LAST_RELEASE, 'today'],
      ['today', LAST_RELEASE],
    ] as const)(
      'if a node of %s has a longer retention than a node of %s, the longer one applies',
      async (long, short) => {
        const site = await openCluster();
        const keeper = await site.startApp(long, 'a', program, { config, input: LONG_MS });
        await close(keeper, 'old');
        await age(site);
        const canary = await site.startApp(short, 'b', program, { config, input: DAY_MS });
        const keyOn = await site.keysOf('orders', [keeper, canary]);
        await close(canary, keyOn(keeper), keyOn(canary));
        const expected = { entities: { keepMs: LONG_MS }, historyMs: LONG_MS };
        await expect.poll(() => remembered(site)).toMatchObject(expected);
        expect(await historiesOn(keeper)).toEqual([2, 2, 2]);
        const kept = (await site.list('orders')).map(
          ({ since, due }) => Number(due) - Number(since),
        );
        expect(kept).toEqual([LONG_MS, LONG_MS, LONG_MS]);
      },
    );
  });
});
