/** The row of a halted entity with kept outputs, as the first build with that field wrote it. */
import { expect, test } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { EnvelopeCodec } from '../../../src/durable/record/envelope.ts';
import { LocalNode } from '../../support/local-node.ts';
import { orderKind } from '../store/outputs-1/machines.ts';
import { tablesOf, testSample } from './sample-rows.ts';

test('the stored outputs of a halted entity are a trailing field of format 2, which is written back unchanged', () => {
  const body = tablesOf('outputs-1').chartmesh_entity?.[0]?.body as Buffer;
  const codec = new EnvelopeCodec();
  const envelope = codec.read(body);
  expect(envelope.outputs).toMatchObject([
    { path: 'payment', name: 'charge', key: 'orders/halted/jYgbYyTR#1', attempt: 1, version: 1 },
    { path: 'parcel', name: 'label', key: 'orders/halted/jYgbYyTR#2', attempt: 1, version: 1 },
  ]);
  expect(Buffer.from(codec.write(envelope, 2))).toEqual(body);
});

testSample('outputs-1', async (store) => {
  const calls: string[] = [];
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const kind = orderKind(async (name) => calls.push(name));
  const orders = entities(cluster, kind);
  await orders.retry('halted');
  await expect
    .poll(async () => (await orders.get('halted').snapshot())?.context)
    .toEqual({ payment: { receipt: 'r-1', at: new Date(0) }, parcel: 'l-1' });
  expect(calls).toEqual([]);
});
