/** Deferred events, for operators. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { InventoryReader } from '../../src/cli/inventory/reader.ts';
// @ts-expect-error: a browser module, without types.
import { instancePanel } from '../../src/cli/page/browser/instance.js';
// @ts-expect-error: a browser module, without types.
import { view } from '../../src/cli/page/browser/live.js';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { createGuest } from '../../src/index.ts';
import { chartOf } from '../../src/inventory/chart.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

const machine = createMachine({
  initial: 'busy',
  states: {
    busy: { meta: { defer: ['paid', '<b>'] }, on: { ping: {} } },
    free: { on: { paid: {}, '<b>': {} } },
  },
});

async function start() {
  const node = await LocalNode.start({ nodeName: 'shop', store: memoryStore() });
  const order = await entities(node.cluster, defineKind({ name: 'orders', machine })).create('o');
  order.send({ type: 'paid', card: 'LEAK' });
  order.send({ type: '<b>' });
  await order.ask({ type: 'ping' });
  return node;
}

test('`show` lists deferred events in their order', async () => {
  const node = await start();
  const { stdout } = await callProgram(['show', 'orders/o', '--seed', node.id]);
  expect(stdout).toMatch(/^deferred: paid, for .+\ndeferred: <b>, for /m);
});

test('the page lists deferred events as text, without their fields', async () => {
  const node = await start();
  const guest = await createGuest({ seeds: node.id });
  onTestFinished(() => guest.stop());
  const place = { machine: 'entity:orders', key: 'o' };
  const one = await new InventoryReader(guest).show(place);
  expect(JSON.stringify(one)).not.toContain('LEAK');
  Object.assign(view, { place, data: { one } });
  const markup = String(instancePanel({ chart: chartOf(machine) }));
  expect(markup).toMatch(/Deferred events<\/h3>.*<b>paid<\/b>.*<b>&lt;b&gt;<\/b>/);
});
