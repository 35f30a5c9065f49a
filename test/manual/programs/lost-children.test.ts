/**
 * Runs the shell loop of docs/production/runbook.md that finds parent entities whose children were
 * lost when a backup was restored.
 */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { createMachine, setup } from 'xstate';
import { run } from '../../../harness/child-process.mjs';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { runEntity } from '../../../src/machine.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const MAIN = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));

const shipmentKind = defineKind({ name: 'shipments', machine: createMachine({}) });
const order = setup({
  types: { input: {} as { key: string }, context: {} as { key: string } },
  actors: { ship: runEntity('shipments', { cancel: null }) },
}).createMachine({
  context: ({ input }) => input,
  initial: 'shipping',
  states: {
    shipping: {
      invoke: { src: 'ship', input: ({ context }) => context, onDone: 'shipped', onError: 'lost' },
    },
    shipped: { type: 'final' },
    lost: { type: 'final' },
  },
});

test('the shell loop of the runbook prints only the parent whose child entity was lost, and `resolve` lets that parent continue', async () => {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const orders = entities(node.cluster, defineKind({ name: 'orders', machine: order }));
  async function shipFromNewStore(number: number) {
    const shipments = entities(node.cluster, shipmentKind, { store: memoryStore() });
    await shipments.started;
    await orders.create(`o-${number}`, { key: `s-${number}` });
    await expect.poll(() => shipments.get(`s-${number}`).snapshot()).toBeDefined();
    return shipments;
  }
  await (await shipFromNewStore(1)).stop();
  await shipFromNewStore(2);

  const loop = blockOf('docs/production/runbook.md', 'while read').replace('10m', '0s');
  const npx = `npx() { shift; "${process.execPath}" "${MAIN}" "$@" --timeout 60; }`;
  const env = { CHARTMESH_SEEDS: node.id };
  const { stdout } = await run('sh', ['-c', `${npx}\n${loop}`], {
    env: { ...process.env, ...env },
  });
  expect(stdout).toBe('orders/o-1\n');

  await callProgram(['resolve', 'orders/o-1', 'ship', '--error', 'lost', '--yes'], env);
  expect(await orders.get('o-1').snapshot()).toMatchObject({ value: 'lost' });
});
