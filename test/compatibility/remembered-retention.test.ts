/**
 * Today's nodes record the retention periods of a kind in the store, and delay a shortening by a
 * day. 0.3.0 ignores that record, and today's nodes notice that 0.3.0 has served in between.
 */
import { expect, test } from 'vitest';
import type { App, AppScene } from './app.ts';
import { describeStores, type MixedCluster, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

const OLD = '0.3.0';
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

describeRelease(OLD, 'the retention periods that are recorded in the store, with release', () => {
  describeStores((openCluster) => {
    test('a rollback during a pending shortening loses no data, and the next upgrade restarts the one-day delay', async () => {
      const site = await openCluster();
      const first = await site.startApp(OLD, 'a', program, { config, input: LONG_MS });
      await close(first, 'o-1', 'o-2');
      await stop(first);
      await age(site);

      const typo = await site.startApp('today', 'b', program, { config, input: 90 });
      const pending = { keepMs: 90, shortening: { since: expect.any(Number) } };
      const expected = { entities: pending, history: pending, historyMs: LONG_MS };
      await expect.poll(() => remembered(site)).toMatchObject(expected);
      await stop(typo);
      const before = await remembered(site);
      expect(before.entities.shortening.until - before.entities.shortening.since).toBe(DAY_MS);

      const old = await site.startApp(OLD, 'c', program, { config, input: LONG_MS });
      await close(old, 'o-3');
      expect(await historiesOn(old)).toEqual([2, 2, 2]);
      await stop(old);
      expect(await remembered(site)).toEqual(before);

      const restartedAt = Date.now();
      await site.startApp('today', 'd', program, { config, input: 90 });
      const starts = async () => {
        const { entities, history } = await remembered(site);
        return Math.min(entities.shortening.since, history.shortening.since);
      };
      await expect.poll(starts).toBeGreaterThanOrEqual(restartedAt);
      expect(await remembered(site)).toMatchObject(expected);
    });

    test.each([
      [OLD, 'today'],
      ['today', OLD],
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
        // 0.3.0 writes its own retention for the history, which today's node corrects.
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
