/** Creations whose input has more values than a posted event may have. */
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from './kind-node.ts';

const rows = Array<number>(70_000).fill(1);
const machine = sequence<{ rows: number[] }>()
  .step('count', ({ input }) => input.rows.length)
  .done(({ count }) => count);
const imports = defineKind({ name: 'imports', machine });

test('a creation with over 65,000 values runs from the inbox', async () => {
  const starter = sequence()
    .start('import', imports, () => ({ key: 'i', input: { rows } }))
    .done();
  const uploads = defineKind({ name: 'uploads', machine: starter });
  const site = await KindNode.start([imports, uploads]);
  await site.create(uploads, 'u');
  await site.sim.advance(5_000);
  expect((await site.snapshot(imports, 'i')).output).toEqual({ outcome: 'done', value: 70_000 });
});

test.for([true, false])('`create` accepts such an input with `wait: %s`', async (wait) => {
  const site = await KindNode.start([imports]);
  await site.create(imports, 'i', { rows }, { wait });
  expect((await site.snapshot(imports, 'i')).output).toEqual({ outcome: 'done', value: 70_000 });
});

test('a posted event with so many values is refused, and so is an input with a function', async () => {
  const site = await KindNode.start([imports]);
  const faults = [
    await site.create(imports, 'f', { rows: () => {} }, { wait: false }),
    await site.run(site.of(imports).get('i').post({ type: 'add', rows })),
  ];
  expect(faults).toMatchObject([{ code: 'NOT_SERIALIZABLE' }, { code: 'NOT_SERIALIZABLE' }]);
});
