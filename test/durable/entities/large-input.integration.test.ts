/** Creations whose input has more values than a node of release 1.2.0 reads from its inbox. */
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

test('`wait: false` refuses such an input and names the awaited `create`, which accepts it', async () => {
  const site = await KindNode.start([imports]);
  const advice = expect.stringContaining('Await `create` without `wait: false`');
  expect(await site.create(imports, 'i', { rows }, { wait: false })).toMatchObject({
    code: 'NOT_SERIALIZABLE',
    reason: 'holds more than 65000 values',
    hint: advice,
  });
  await site.create(imports, 'i', { rows });
  expect((await site.snapshot(imports, 'i')).output).toEqual({ outcome: 'done', value: 70_000 });
  const otherFaults = [
    await site.create(imports, 'f', { rows: () => {} }, { wait: false }),
    await site.run(site.of(imports).get('i').post({ type: 'add', rows })),
  ];
  const usual = { hint: expect.stringContaining('Send JSON data') };
  expect(otherFaults).toMatchObject([usual, usual]);
});
