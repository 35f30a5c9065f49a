/** A scan under a wrong cluster name finds no entity, and must not pass for that reason. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { check, defineKind, entities, migrateAll } from '../../../src/durable/index.ts';
import { EntityNodes } from '../entities/entity-nodes.ts';

const machine = createMachine({});

test.each(Object.entries({ check, migrateAll }))(
  '%s under a wrong cluster name fails, and names the clusters that have the kind',
  async (_, scan) => {
    const { sim } = await EntityNodes.start(() => []);
    const { store } = sim;
    const orders = defineKind({ name: 'orders', machine });
    await sim.settle(entities(sim.node('n1').cluster, orders).create('o-1'));
    expect(await sim.settle(scan(orders, { store, clusterName: 'shop' }))).toMatchObject({
      ok: false,
      total: 0,
      otherClusters: ['default'],
    });
    for (const kind of [orders, defineKind({ name: 'new', machine })]) {
      const report = await sim.settle(scan(kind, { store }));
      expect([report.ok, 'otherClusters' in report]).toEqual([true, false]);
    }
  },
);
