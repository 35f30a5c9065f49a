/** The load that a cluster puts on its store while all entities sleep. */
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

/**
 * Counts the store's statements by name for two minutes, after `sleepers` orders on three nodes
 * have gone to sleep.
 */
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

test('an idle cluster sends about one statement per node and second to the store, however many entities are sleeping', async () => {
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

/**
 * Counts the store's statements for a minute, on an idle node whose kinds each have a history and a
 * feed.
 */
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

test('an idle node sends the same statements to the store however many kinds and feeds it has', async () => {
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
