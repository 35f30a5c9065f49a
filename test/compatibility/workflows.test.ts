/** 0.2.0 refuses child entities and resolutions without harm, and ignores notes and traces. */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import type { Build } from './member.ts';
import { describeStores, type MixedCluster, sqliteCluster } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';
import { bodyOf, haltPayment, paymentAt, workflowsProgram } from './workflows.ts';

const OLD = '0.2.0';
/** On a busy machine, a shorter lease could move an entity to the other build. */
const config = { leaseMs: 600_000 };
const TRACEPARENT = /00-[\da-f]{32}-[\da-f]{16}-01/g;

async function startBoth(site: MixedCluster) {
  const old = await site.startApp(OLD, 'old', workflowsProgram, { config });
  const today = await site.startApp('today', 'today', workflowsProgram, { config });
  const keysOf = (kind: string) => site.keysOf(kind, [old, today]);
  return { old, today, keysOf };
}

describeRelease(OLD, 'child entities and operator actions, in a cluster with release', () => {
  describeSqlite('calls from a new node', () => {
    test('an old owner refuses `resolve`, `retry` with an event and `replaceFinished` without changing the record, and accepts a plain `retry`', async () => {
      const site = sqliteCluster();
      const { old, today, keysOf } = await startBoth(site);
      const key = (await keysOf('payments'))(old);
      await haltPayment(today, key);
      const halted = await bodyOf(site, 'payments', key);

      await expect(
        today.call(
          ({ payments }, id) => payments.resolve(id, 'charge', { output: undefined }),
          key,
        ),
      ).rejects.toMatchObject({ reason: 'not_served', delivered: 'no' });
      await expect(
        today.call(({ payments }, id) => payments.retry(id, { event: { type: 'close' } }), key),
      ).rejects.toMatchObject({ reason: 'not_served', delivered: 'no' });
      expect(await bodyOf(site, 'payments', key)).toEqual(halted);
      expect(await paymentAt(today, key)).toHaveProperty('halted');

      await old.call(({ accept }) => accept());
      expect(await today.call(({ payments }, id) => payments.retry(id, { by: 'ada' }), key)).toBe(
        true,
      );
      await expect.poll(() => paymentAt(today, key)).toMatchObject({ value: 'paid' });

      await today.call(({ payments }, id) => payments.get(id).ask({ type: 'close' }), key);
      const closed = await bodyOf(site, 'payments', key);
      const replace = (wait: boolean) =>
        today.call(
          async ({ payments }, id, options) => void (await payments.create(id, undefined, options)),
          ...([key, { ifExists: 'replaceFinished', wait }] as const),
        );
      await expect(replace(true)).rejects.toMatchObject({ reason: 'not_served', delivered: 'no' });
      // Without a caller that waits, the refusal is a dead letter.
      await replace(false);
      await expect
        .poll(() => today.call(({ payments }) => payments.deadLetters()))
        .toMatchObject([{ key, reason: 'not_an_event' }]);
      expect(await bodyOf(site, 'payments', key)).toEqual(closed);
    });
  });

  describeStores((openCluster) => {
    test('an old owner refuses to create a child entity, and treats records of format 4 as unreadable without changing them', async () => {
      const site = await openCluster();
      const { old, today, keysOf } = await startBoth(site);
      const [orderOn, shipmentOn] = [await keysOf('orders'), await keysOf('shipments')];
      const place = (order: string, key: string) =>
        today.call(async ({ orders }, ...args) => void (await orders.create(...args)), order, {
          key,
        });
      const resultOf = (order: string) =>
        today.call(({ orders }, id) => orders.get(id).result(), order);

      const [refused, never] = [orderOn(today), shipmentOn(old)];
      await place(refused, never);
      expect(await resultOf(refused)).toBe('not_an_event');
      expect(await bodyOf(site, 'shipments', never)).toHaveLength(0);

      const [order, shipment] = [orderOn(today), shipmentOn(today)];
      await place(order, shipment);
      const bodies = () =>
        Promise.all([bodyOf(site, 'orders', order), bodyOf(site, 'shipments', shipment)]);
      await expect.poll(async () => (await bodies()).map((body) => body[1])).toEqual([4, 4]);
      await today.call(({ stopServing }) => stopServing());
      const stored = await bodies();
      await expect(
        today.call(({ orders }, id) => orders.get(id).ask({ type: 'cancel' }), order),
      ).rejects.toMatchObject({ reason: 'unreadable', delivered: 'no' });
      await today.call(
        ({ shipments }, id) => shipments.get(id).post({ type: 'deliver' }),
        shipment,
      );
      await expect
        .poll(() => site.query(`select kind from chartmesh_entity where status = 'unreadable'`))
        .toHaveLength(2);
      expect(await bodies()).toEqual(stored);

      await old.call(({ stopServing }) => stopServing());
      await today.call(({ serve }) => serve());
      await expect
        .poll(() => today.call(({ orders }, id) => orders.get(id).snapshot(), order))
        .toMatchObject({ output: 'ended on today' });
      // Parent and child have no pending messages for each other, so both records are back in a
      // format that 0.2.0 can read.
      expect((await bodies()).map((body) => body[1])).toEqual([2, 2]);
    });

    test('history notes and stored trace contexts survive an upgrade, a rollback and another upgrade', async () => {
      const site = await openCluster();
      let app = await site.startApp(OLD, 'a', workflowsProgram, { config });
      const deploy = async (build: Build) => {
        await app.kill();
        app = await site.startApp(build, 'a', workflowsProgram, { config, replaces: app });
      };
      const retry = (key: string) => app.call(({ payments }, id) => payments.retry(id, {}), key);
      const expectPaid = (key: string) =>
        expect.poll(() => paymentAt(app, key)).toMatchObject({ value: 'paid' });
      const historyOf = (key: string, page = {}) =>
        app.call(({ payments }, id, given) => payments.get(id).history(given), key, page);
      await haltPayment(app, 'noted');

      await deploy('today');
      await app.run(({ startTracing }) => startTracing());
      for (const key of ['traced', 'untouched']) await haltPayment(app, key);
      await app.call(({ accept }) => accept());
      await app.call(({ payments }) => payments.retry('noted', { by: 'ada' }));
      await expectPaid('noted');
      const [plain, noted] = [await historyOf('noted'), await historyOf('noted', { notes: true })];
      expect(noted.at(-1)?.notes).toMatchObject([{ type: 'retried', by: 'ada' }]);
      // The step and the delay each have a trace, and the envelope has the note of the halt.
      const body = await bodyOf(site, 'payments', 'traced');
      expect(body[1]).toBe(2);
      expect(body.toString('latin1').match(TRACEPARENT)).toHaveLength(2);
      expect(body.includes('no answer')).toBe(true);

      await deploy(OLD);
      expect(await historyOf('noted')).toEqual(plain);
      expect(await paymentAt(app, 'traced')).toMatchObject({
        value: 'charging',
        halted: expect.stringContaining('no answer'),
      });
      await app.call(({ accept }) => accept());
      expect(await retry('traced')).toBe(true);
      await expectPaid('traced');
      const continued = await historyOf('traced');
      expect(continued.map(({ seq, to }) => `${seq} ${to}`)).toEqual([
        '1 open',
        '2 charging',
        '3 paid',
      ]);

      await deploy('today');
      expect(await historyOf('noted', { notes: true })).toEqual(noted);
      expect(await historyOf('traced')).toEqual(continued);
      await app.call(({ payments }) =>
        payments.resolve('untouched', 'charge', { output: undefined }, { by: 'bob' }),
      );
      expect((await historyOf('untouched', { notes: true })).at(-1)).toMatchObject({
        to: 'paid',
        notes: [{ type: 'halted' }, { type: 'resolved', by: 'bob' }],
      });
    }, 300_000);
  });
});
