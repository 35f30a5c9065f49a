import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { KindNode } from '../entities/kind-node.ts';

test('a `start` part that creates over 10,000 entities causes a warning', async () => {
  const machine = sequence<{ length: number }>()
    .start('all', 'mails', ({ length }) => Array.from({ length }, () => ({ input: {} })))
    .done();
  const kind = defineKind({ name: 'newsletters', machine });
  const site = await KindNode.start([kind]);
  const warnings = () => site.troubles.filter((text) => text.includes('batch'));
  await site.create(kind, 'a', { length: 10_000 });
  expect(warnings()).toEqual([]);
  await site.create(kind, 'b', { length: 10_001 });
  expect(warnings()).toEqual([expect.stringContaining("starts 10,001 entities of 'mails'")]);
});
