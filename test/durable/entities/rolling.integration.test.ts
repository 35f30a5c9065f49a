import { describe, expect, test } from 'vitest';
import { pause } from '../../../src/support/timers.ts';
import { handOver, KEYS, orderMachine, stops } from './rolling.fixtures.ts';
import { Service } from './service.ts';

const NODES = ['n1', 'n2', 'n3', 'n4'];
const CHARGE_MS = 200;
const PATIENCE = { timeoutMs: 30_000 };

test('during a rolling restart, no ask fails or waits long, and no invoked promise runs twice', async () => {
  const charges: (string | undefined)[] = [];
  const machine = orderMachine(async (key) => {
    charges.push(key);
    await pause(service.simulation.clock, CHARGE_MS);
  });
  const service: Service = await Service.start({
    nodes: NODES,
    kinds: () => [{ name: 'orders', machine }],
  });
  const { simulation } = service;
  const orders = service.of<typeof machine>('orders');
  const problems: string[] = [];
  let slowestMs = 0;
  let isOver = false;
  const work = KEYS.map(async (key, index) => {
    await pause(simulation.clock, 5 * index);
    for (let count = 1; !isOver; count += 1) {
      if (count % 4 === 1) orders.get(key).send({ type: 'pay' });
      const askedAt = simulation.clock.now();
      const answer = await orders.get(key).ask({ type: 'add' }, PATIENCE).catch(String);
      if (answer !== count) problems.push(`${key}: ${answer} instead of ${count}`);
      slowestMs = Math.max(slowestMs, simulation.clock.now() - askedAt);
      await pause(simulation.clock, 100);
    }
  });
  await simulation.advance(500);
  for (const name of NODES.slice(2)) {
    const node = simulation.node(name);
    simulation.stop(name);
    await simulation.until(() => node.status === 'stopped', { withinMs: 5_000 });
    simulation.start(name);
    await simulation.advance(700);
  }
  isOver = true;
  await simulation.settle(Promise.all(work));
  expect(problems).toEqual([]);
  expect(slowestMs).toBeLessThan(100);
  expect(charges.length).toBeGreaterThan(80);
  expect(new Set(charges).size).toBe(charges.length);
});

describe('invoked promises that take 20 s', () => {
  test.each(stops)('end before %s, if `handOverMs` is long enough', async (_, stop) => {
    const { tookMs, charges, keys } = await handOver(60_000, stop);
    expect(tookMs).toBeGreaterThan(18_000);
    expect([charges, keys]).toEqual([8, 8]);
  });
});
