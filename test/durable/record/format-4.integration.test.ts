/** The rows of parents and child entities, as the first release of format 4 wrote them. */
import { expect, test } from 'vitest';
import { type EntityStore, entities } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { orderKind, shipmentKind } from '../store/format-4/machines.ts';
import { entitiesIn, testSample } from './sample-rows.ts';

async function expectToContinue(store: EntityStore): Promise<void> {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const [orders, shipments] = [entities(cluster, orderKind), entities(cluster, shipmentKind)];
  const notesOf = async (key: string) =>
    (await shipments.get(key).history({ notes: true })).flatMap(({ notes = [] }) => notes);

  // The inbox contains the creation of the shipment `unborn` and the `cancel` for `leaving`. The
  // shipment `deferring` has deferred its `cancel`, and the order `waiting` has yet to send one.
  await orders.get('waiting').ask({ type: 'cancel' });
  await shipments.resolve('halted', 'pack', { output: 'by hand' }, { by: 'bob' });
  for (const key of ['waiting', 'deferring', 'unborn']) {
    await shipments.get(key).post({ type: 'seal' });
  }
  const keys = ['waiting', 'deferring', 'leaving', 'unborn', 'halted'];
  for (const key of keys) await shipments.get(key).post({ type: 'deliver' });
  expect(await Promise.all(keys.map((key) => shipments.get(key).result()))).toEqual(
    [1, 1, 1, 0, 0].map((count) => `delivered after ${count} cancels`),
  );
  for (const key of ['unborn', 'halted']) {
    expect(await orders.get(key).result()).toBe('delivered after 0 cancels');
  }
  expect(await shipments.deadLetters()).toEqual([]);

  // The halt of `noted` was in a row of the history, and that of `halted` in the envelope.
  const halt = { type: 'halted', error: 'the printer is jammed' };
  expect(await notesOf('noted')).toMatchObject([halt, { type: 'resolved', by: 'ada' }]);
  expect(await notesOf('halted')).toMatchObject([halt, { type: 'resolved', by: 'bob' }]);
}

test('the entities of the sample that have yet to send an output or a cancel are stored in format 4', () => {
  expect(entitiesIn(4)).toEqual([
    'orders/waiting',
    'shipments/waiting',
    'orders/halted',
    'shipments/halted',
    'shipments/deferring',
    'shipments/leaving',
    'orders/unborn',
  ]);
});

testSample(4, expectToContinue);
