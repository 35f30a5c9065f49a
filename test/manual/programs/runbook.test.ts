/** The incidents of docs/production/runbook.md, with the commands and the output of that page. */
import { metrics } from '@opentelemetry/api';
import { PrometheusExporter, PrometheusSerializer } from '@opentelemetry/exporter-prometheus';
import { MeterProvider } from '@opentelemetry/sdk-metrics';
import { expect, onTestFinished, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { defineKind, entities, invocationKey, memoryStore } from '../../../src/durable/index.ts';
import { runEntity, step } from '../../../src/machine.ts';
import { telemetry } from '../../../src/telemetry/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';

const [ORDERS, HALTED] = [20_000, 522];

/** The commands of a block of the page, each with the output that the page shows. */
const callsOf = (block: string) => block.split(/^\$ /m).slice(1);

async function expectAsShown(node: LocalNode, shown: string) {
  const asOnThePage = (text: string) =>
    text
      .replace(node.id, 'shop@10.0.0.1:4369')
      .replace(/\d{4}-\S+Z/g, 'TIME')
      .replace(/\/\S{8}#/g, '/LIFE#')
      .replace(/\b\d+ (s|h|d)\b/g, 'AGE')
      .replace(/ +/g, ' ');
  const [line = ''] = shown.split('\n');
  const [, , ...args] = (line.match(/'[^']*'|\S+/g) ?? []).map((word) => word.replaceAll("'", ''));
  const call = async () => {
    const { code, stdout, stderr } = await callProgram([...args, '--timeout', '60'], {
      CHARTMESH_SEEDS: node.id,
      USER: 'ada',
    });
    // In a terminal, each progress line is overwritten, so the page does not show these lines.
    const told = stderr.replace(/^\d+ of \d+ entities (done|retried)\n/gm, '');
    return [code, asOnThePage(`${line}\n${told}${stdout}`)];
  };
  const expected = [shown.includes('\nproblems found') ? 1 : 0, asOnThePage(shown)];
  // Commands that change entities run once. The charges that they resume continue after the command
  // has ended. A person would type the next command only later, so the other commands are polled.
  if (['retry', 'repair', 'resolve', 'reopen'].includes(args[0] ?? ''))
    expect(await call()).toEqual(expected);
  else await expect.poll(call).toEqual(expected);
}

test('after an outage has halted 522 orders, the five commands of the runbook get every order paid exactly once', {
  timeout: 400_000,
}, async () => {
  let isDown = true;
  const [refused, charged] = [new Set<unknown>(), [] as unknown[]];
  const charge = fromPromise(async ({ self }) => {
    const key = invocationKey(self);
    const number = Number(/o-(\d+)/.exec(key ?? '')?.[1]);
    if (!isDown || number < 1_000 || number >= 1_000 + HALTED) return void charged.push(key);
    refused.add(key);
    throw new Error('503 from the provider');
  });
  const machine = setup({ actors: { charge } }).createMachine({
    id: 'order',
    initial: 'open',
    states: {
      open: { on: { pay: 'charging' } },
      charging: { invoke: { id: 'charge', src: 'charge', onDone: 'paid' } },
      paid: {},
    },
  });
  const exporter = new PrometheusExporter({ preventServerStart: true });
  metrics.setGlobalMeterProvider(new MeterProvider({ readers: [exporter] }));
  onTestFinished(() => metrics.disable());
  const scrape = async () =>
    new PrometheusSerializer().serialize((await exporter.collect()).resourceMetrics);
  const node = await LocalNode.start({
    nodeName: 'shop',
    store: memoryStore(),
    guestsMayManage: true,
  });
  onTestFinished(telemetry(node.cluster));
  const history = { keepMs: 86_400_000 };
  const orders = entities(
    node.cluster,
    defineKind({ name: 'orders', machine, history, input: () => undefined }),
  );
  for (let first = 0; first < ORDERS; first += 200) {
    const keys = Array.from({ length: 200 }, (_, at) => `o-${first + at}`);
    await Promise.all(
      keys.map((key) => orders.get(key).ask({ type: 'pay' }, { timeoutMs: 60_000 })),
    );
  }
  await expect.poll(scrape).toMatch(/^chartmesh_entity_halted\{entity="orders".*\} 522$/m);

  const calls = callsOf(blockOf('docs/production/runbook.md', '$ npx chartmesh doctor'));
  expect(calls).toHaveLength(5);
  for (const shown of calls) {
    await expectAsShown(node, shown);
    isDown = false;
  }

  expect([charged.length, new Set(charged).size]).toEqual([ORDERS, ORDERS]);
  expect(new Set(charged.slice(-HALTED))).toEqual(refused);
  expect(await orders.count({ in: 'paid' }, { timeoutMs: 60_000 })).toBe(ORDERS);
  await expect.poll(scrape).toMatch(/^chartmesh_entity_halted\{entity="orders".*\} 0$/m);
});

test('a repair lets an order with bad data be paid', async () => {
  const charged: unknown[] = [];
  const charge = fromPromise(async ({ input }: { input: { currency: string } }) => {
    if (input.currency !== 'EUR') throw new Error(`422 unknown currency ${input.currency}`);
    charged.push(input);
  });
  const machine = setup({ actors: { charge } }).createMachine({
    id: 'order',
    context: { cents: 1_900, currency: 'EURO' },
    initial: 'open',
    states: {
      open: { on: { pay: 'charging' } },
      charging: {
        invoke: {
          id: 'charge',
          src: 'charge',
          input: ({ context }) => ({ cents: context.cents, currency: context.currency }),
          onDone: 'paid',
        },
      },
      paid: {},
    },
  });
  const node = await LocalNode.start({
    nodeName: 'shop',
    store: memoryStore(),
    guestsMayManage: true,
  });
  const history = { keepMs: 86_400_000 };
  const orders = entities(
    node.cluster,
    defineKind({ name: 'orders', machine, history, input: () => undefined }),
  );
  await orders.get('o-17').ask({ type: 'pay' });
  await expect.poll(() => orders.count({ status: 'halted' })).toBe(1);

  const calls = callsOf(blockOf('docs/production/runbook.md', '$ npx chartmesh repair'));
  expect(calls).toHaveLength(2);
  for (const shown of calls) await expectAsShown(node, shown);

  expect(charged).toEqual([{ cents: 1_900, currency: 'EUR' }]);
});

test('`show` leads from an order to its halted shipment, and `resolve` lets both finish', async () => {
  const book = step(() => Promise.reject(new Error('no answer from the carrier')), { retries: 0 });
  const shipment = setup({ actors: { book } }).createMachine({
    initial: 'booking',
    states: {
      booking: { invoke: { id: 'book', src: 'book', onDone: 'booked' } },
      booked: { type: 'final' },
    },
  });
  const ship = runEntity('shipments', { cancel: null });
  const order = setup({ actors: { ship } }).createMachine({
    initial: 'shipping',
    states: {
      shipping: { invoke: { src: 'ship', input: { key: 's-9' }, onDone: 'shipped' } },
      shipped: { type: 'final' },
    },
  });
  const node = await LocalNode.start({
    nodeName: 'shop',
    store: memoryStore(),
    guestsMayManage: true,
  });
  const history = { keepMs: 86_400_000 };
  await entities(node.cluster, defineKind({ name: 'shipments', machine: shipment, history }))
    .started;
  const orders = entities(node.cluster, defineKind({ name: 'orders', machine: order, history }));
  const created = await orders.create('o-9');

  const calls = callsOf(blockOf('docs/production/runbook.md', '$ npx chartmesh show orders/o-9'));
  expect(calls).toHaveLength(2);
  for (const shown of calls) await expectAsShown(node, shown);

  await expect.poll(() => created.snapshot()).toMatchObject({ value: 'shipped' });
});

test('envelope entities that have expired too early can be signed after `chartmesh reopen`', async () => {
  const machine = setup({
    types: { context: {} as { validMs: number } },
    actors: { seal: step(async () => {}) },
    delays: { expiry: ({ context }) => context.validMs },
  }).createMachine({
    context: { validMs: 30_000 },
    initial: 'pending',
    states: {
      pending: { after: { expiry: 'expired' }, on: { expire: 'expired', sign: 'sealing' } },
      sealing: { invoke: { id: 'seal', src: 'seal', onDone: 'completed' } },
      completed: { type: 'final' },
      expired: { type: 'final' },
    },
  });
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const envelopes = entities(node.cluster, defineKind({ name: 'envelopes', machine }));
  for (let at = 10; at < 22; at += 1)
    await (await envelopes.create(`e-${at}`)).ask({ type: 'expire' });

  const [shown = ''] = callsOf(blockOf('docs/production/runbook.md', '$ npx chartmesh reopen'));
  await expectAsShown(node, shown);

  await envelopes.get('e-10').ask({ type: 'sign' });
  await expect.poll(() => envelopes.count({ in: 'completed' })).toBe(1);
  expect(await envelopes.count({ in: 'pending' })).toBe(11);
});
