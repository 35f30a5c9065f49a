/** The page of an entity does not show the names that XState generates. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import type { InstanceView } from '../../../src/console/protocol/views.ts';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { openBank } from './bank.ts';

const LOAN = { machine: 'entity:loans', key: 'l-1' };

test('a timer keeps its label when a deploy renames its state', async () => {
  const { sim, cluster, view } = await openBank();
  const machineWith = (initial: string) =>
    createMachine({ initial, states: { [initial]: { after: { 3600000: 'late' } }, late: {} } });
  const old = entities(cluster, defineKind({ name: 'loans', machine: machineWith('open') }));
  await sim.settle(old.create('l-1'));
  await sim.settle(old.stop());
  const migrate = { 1: { states: { open: 'unpaid' } } };
  const kind = defineKind({ name: 'loans', machine: machineWith('unpaid'), version: 2, migrate });
  await sim.settle(entities(cluster, kind).started);
  expect(await view<InstanceView>('instance', LOAN)).toMatchObject({
    oldVersion: 1,
    delays: [{ label: 'after 1 h' }],
  });
});

test('an inline step is named by its id, as on the chart', async () => {
  const { sim, cluster, view } = await openBank();
  const src = step(() => Promise.reject(new Error('down')), { retries: 0 });
  const machine = createMachine({
    initial: 'paying',
    states: { paying: { invoke: { id: 'pay', src } } },
  });
  await sim.settle(entities(cluster, defineKind({ name: 'loans', machine })).create('l-1'));
  const { work } = await view<InstanceView>('instance', LOAN);
  expect(work).toMatchObject([{ id: 'pay', name: 'pay' }]);
});
