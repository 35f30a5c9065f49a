/** What the store has to do for entities that sleep. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { Service } from './service.ts';

const IDLE_MS = 5_000;

const order = setup({ delays: { patience: 30 * 86_400_000 } }).createMachine({
  initial: 'open',
  states: {
    open: { after: { patience: 'cancelled' }, on: { touch: { reenter: true, target: 'open' } } },
    cancelled: { type: 'final' },
  },
});

/** The statements of two minutes, by name, after that many orders on three nodes went to sleep. */
async function statementsWith(sleepers: number): Promise<Readonly<Record<string, number>>> {
  const counts: Record<string, number> = {};
  const service = await Service.start({
    kinds: () => [{ name: 'orders', machine: order, idleMs: IDLE_MS }],
    fate: (statement) => {
      counts[statement] = (counts[statement] ?? 0) + 1;
      return null;
    },
  });
  const { simulation } = service;
  const orders = service.of<typeof order>('orders');
  const keys = Array.from({ length: sleepers }, (_, index) => `o${index}`);
  await simulation.settle(Promise.all(keys.map((key) => orders.get(key).ask({ type: 'touch' }))));
  expect(counts.write).toBeGreaterThanOrEqual(sleepers);
  await simulation.advance(60_000);
  for (const name of Object.keys(counts)) delete counts[name];
  await simulation.advance(120_000);
  return counts;
}

test('an idle cluster costs the store little more than a statement per node and second, however many sleep', {
  tags: 'slow',
}, async () => {
  const counts = await statementsWith(200);
  expect(counts).toEqual({
    renew: 360,
    shards: 12,
    due: 6,
    clean: 6,
    readRetention: 6,
    waitingKinds: 24,
  });
  expect(await statementsWith(1)).toEqual(counts);
});

/** The statements of a minute, on an idle node whose kinds each have a history and a feed. */
async function statementsOfKinds(kinds: number): Promise<Readonly<Record<string, number>>> {
  let counts: Record<string, number> = {};
  const { simulation, store } = await Service.start({
    nodes: ['n1'],
    kinds: () => [],
    fate: (statement) => {
      counts[statement] = (counts[statement] ?? 0) + 1;
      return { delayMs: 0, replyMs: 0 };
    },
  });
  for (let index = 0; index < kinds; index += 1) {
    const options = { machine: order, feeds: ['report'], history: { keepMs: 60_000 } };
    const kind = defineKind({ name: `orders${index}`, ...options });
    entities(simulation.node('n1').cluster, kind, { store }).feed('report', () => {});
  }
  await simulation.advance(40_000);
  counts = {};
  await simulation.advance(60_000);
  return counts;
}

test('the statements of an idle node do not grow with its kinds and feeds', {
  tags: 'slow',
}, async () => {
  const counts = await statementsOfKinds(1);
  expect(counts).toEqual({
    renew: 60,
    shards: 2,
    due: 1,
    clean: 1,
    readRetention: 1,
    waitingKinds: 124,
  });
  expect(await statementsOfKinds(5)).toEqual(counts);
});
