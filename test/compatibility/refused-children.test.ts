/**
 * If the creation of a child entity is refused, the parent is notified. If the parent or the child
 * runs on 0.3.0, the creation is also kept as a dead letter.
 */
import { expect, test } from 'vitest';
import { describeSqlite } from '../support/sqlite.ts';
import { sqliteCluster } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';
import { workflowsProgram } from './workflows.ts';

const OLD = '0.3.0';
/** On a busy machine, a shorter lease could move an entity to the other build. */
const config = { leaseMs: 600_000 };

describeRelease(OLD, 'a child whose key is taken, with release', () => {
  describeSqlite('on one store', () => {
    test('the parent gets the error `exists`, and the creation is also a dead letter unless parent and child both run on today’s build', async () => {
      const site = sqliteCluster();
      const old = await site.startApp(OLD, 'old', workflowsProgram, { config });
      const today = await site.startApp('today', 'today', workflowsProgram, { config });
      const orderOn = await site.keysOf('orders', [old, today]);
      const shipmentOn = await site.keysOf('shipments', [old, today]);
      const keys: string[] = [];
      for (const [parent, child] of [
        [old, today],
        [today, old],
        [today, today],
      ] as const) {
        const key = shipmentOn(child);
        keys.push(key);
        const result = await today.call(
          async ({ orders, shipments }, order, taken) => {
            await shipments.create(taken, undefined, { ifExists: 'keep' });
            return (await orders.create(order, { key: taken })).result();
          },
          orderOn(parent),
          key,
        );
        expect(result).toBe('exists');
      }
      const letters = await today.call(({ shipments }) => shipments.deadLetters());
      expect(letters.map(({ key }) => key).sort()).toEqual(keys.slice(0, 2).sort());
    });
  });
});
