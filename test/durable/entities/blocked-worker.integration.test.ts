import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { openBank } from '../../console/views/bank.ts';

const kind = defineKind({ name: 'tickets', machine: createMachine({}) });

test('a process that has the store counts entities even while the node that serves them is frozen', async () => {
  const { sim, cluster } = await openBank(2);
  await sim.settle(entities(sim.node('n2').cluster, kind).create('t'));
  const tickets = entities<typeof kind>(cluster, { name: 'tickets' }, { store: sim.store });
  await sim.settle(tickets.started);
  sim.freeze('n2');
  expect(await sim.settle(tickets.count({}, { timeoutMs: 1_000 }))).toBe(1);
});
