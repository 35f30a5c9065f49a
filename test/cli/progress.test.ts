/** How the progress reports of steps are displayed. */
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { InventoryReader } from '../../src/cli/inventory/reader.ts';
// @ts-expect-error: a browser module, without types.
import { instancePanel } from '../../src/cli/page/browser/instance.js';
// @ts-expect-error: a browser module, without types.
import { view } from '../../src/cli/page/browser/live.js';
import { entities, memoryStore } from '../../src/durable/index.ts';
import { createGuest } from '../../src/index.ts';
import { chartOf } from '../../src/inventory/chart.ts';
import { askEntity, step } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

const load = step(
  ({ report }) => new Promise(() => report({ page: 7, file: '<b>\u001b', token: 'LEAK' })),
);
const ask = askEntity as (kind: string, type: string, options: object) => typeof load;
const machine = setup({
  actors: { load, hold: ask('shows', 'hold', { timeoutMs: 7_230_000 }) },
}).createMachine({
  invoke: [{ src: 'load' }, { src: 'hold', input: { key: 'gig' } }],
});

async function start() {
  const node = await LocalNode.start({ nodeName: 'shop' });
  const options = { name: 'imports', machine, store: memoryStore(), handOverMs: 1 };
  const job = entities(node.cluster, options).get('i');
  job.send({ type: 'begin' });
  await expect.poll(async () => (await job.snapshot())?.steps?.[0]?.progress).toBeDefined();
  return node;
}

test('`show` has the last report of a step without secrets, and the timeout of a request', {
  tags: 'slow',
}, async () => {
  const node = await start();
  const { stdout } = await callProgram(['show', 'imports/i', '--seed', node.id]);
  expect(stdout.split('\n').slice(1, 5)).toEqual([
    'planned: the timeout of a request, in 2 h',
    'runs: load, hold',
    'load: attempt 1 runs',
    "load: progress { page: 7, file: '<b>\\x1B', token: '[hidden]' }",
  ]);
});

test('the page has the last report of a step as text, without secrets', {
  tags: 'slow',
}, async () => {
  const node = await start();
  const guest = await createGuest({ seeds: node.id });
  onTestFinished(() => guest.stop());
  const place = { machine: 'entity:imports', key: 'i' };
  const one = await new InventoryReader(guest).show(place);
  expect(JSON.stringify(one)).not.toContain('LEAK');
  Object.assign(view, { place, data: { one } });
  const markup = String(instancePanel({ chart: chartOf(machine) }));
  expect(markup).toContain('Progress of <bdi>load</bdi>');
  expect(markup).toContain('<dt>page</dt><dd><span>7</span>');
  expect(markup).toContain('&lt;b&gt;');
});
