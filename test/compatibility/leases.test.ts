/**
 * Earlier releases ignore the lease duration that a node stores, and today's build warns of that.
 */
import { expect, test } from 'vitest';
import { ask, describeStores } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

for (const release of ['0.1.0-b', '0.1.0-c'] as const) {
  describeRelease(release, 'a node with leaseMs beside release', () => {
    describeStores((openCluster) => {
      test('warns that the old node ignores `leaseMs`, and loses its entities to that node after a freeze despite the long lease', async () => {
        const site = await openCluster();
        const old = await site.start(release);
        const today = await site.start('today', undefined, { leaseMs: 600_000 });
        const warning = await today.run(({ events$, until }) =>
          until(events$, (event) => 'code' in event && event.code === 'CHARTMESH_FIXED_LEASE'),
        );
        expect(warning).toMatchObject({ message: expect.stringContaining(old.id) });
        expect(await ask(today, 'orders', 'o', { type: 'add', text: 'first' })).toBe(1);

        today.freeze();
        const holders = () => site.query('select name from chartmesh_life where not gone');
        await expect.poll(holders).toEqual([{ name: old.id }]);
        expect(await ask(old, 'orders', 'o', { type: 'add', text: 'second' })).toBe(2);
      });
    });
  });
}
