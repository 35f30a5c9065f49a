/** The list of blocked entities, from which the console's actions on many entities select. */
import { expect, test } from 'vitest';
import { type AnyActorLogic, setup } from 'xstate';
import type { Batch } from '../../../src/console/protocol/actions.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { askEntity, runEntity, step } from '../../../src/machine.ts';
import { LocalNode } from '../../support/local-node.ts';
import { consoleOf } from '../client.ts';

const BLOCKED = { machine: 'entity:orders', status: 'blocked' };

function invoking(work: AnyActorLogic, input: object, end: { type?: 'final' } = {}) {
  return setup({ actors: { work } }).createMachine({
    initial: 'waiting',
    states: { waiting: { invoke: { id: 'work', src: 'work', input, onDone: 'over' } }, over: end },
  });
}

/** Each shipment halts while `carrier.isDown`. */
async function started(order: ReturnType<typeof invoking>) {
  const { cluster } = await LocalNode.start({ store: memoryStore() });
  const carrier = { isDown: true };
  const book = step(
    async () => {
      if (carrier.isDown) throw new Error('down');
    },
    { retries: 0 },
  );
  const machine = invoking(book, {}, { type: 'final' });
  const shipments = entities(cluster, defineKind({ name: 'shipments', machine }));
  const orders = entities(cluster, defineKind({ name: 'orders', machine: order }));
  await Promise.all([shipments.started, orders.started]);
  return { cluster, carrier, shipments, orders };
}

test('deleting all blocked entities spares one that has continued since the list was read', async () => {
  const child = runEntity('shipments', { cancel: null });
  const { cluster, carrier, shipments, orders } = await started(
    invoking(child, { key: 's', input: {} }),
  );
  const order = await orders.create('o');
  await expect.poll(() => shipments.count({ status: 'halted' })).toBe(1);
  const { api } = consoleOf(cluster);
  await expect.poll(async () => (await api<Batch>('keys', BLOCKED)).keys).toEqual(['o']);
  carrier.isDown = false;
  await shipments.retry('s');
  await expect.poll(async () => (await order.snapshot())?.value).toBe('over');
  await api('forget-many', BLOCKED, { body: { after: null, keys: ['o'] } });
  expect((await order.snapshot())?.value).toBe('over');
});

test.each([
  [120, undefined],
  [202, true],
])('if %i entities ask a halted one, `isPartial` of their list is %s', async (count, isPartial) => {
  const ask = askEntity('shipments', 'track');
  const { cluster, shipments, orders } = await started(invoking(ask, { key: 's' }));
  await shipments.create('s');
  await expect.poll(() => shipments.count({ status: 'halted' })).toBe(1);
  await Promise.all(Array.from({ length: count }, (_, at) => orders.create(`o-${at}`)));
  const { api } = consoleOf(cluster);
  const read = async () => {
    const batch = await api<Batch>('keys', BLOCKED);
    return [batch.keys.length, batch.isPartial];
  };
  await expect.poll(read).toEqual([Math.min(count, 200), isPartial]);
});
