/** A deploy: the nodes of a service leave and return one after the other, under load. */
import { describe, expect, test } from 'vitest';
import { assign, fromPromise, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { invocationKey } from '../../../src/durable/index.ts';
import { pause } from '../../../src/durable/support/timers.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';

const NODES = ['n1', 'n2', 'n3', 'n4'];
const KEYS = Array.from({ length: 24 }, (_, index) => `o${index}`);
const CHARGE_MS = 200;
const PATIENCE = { timeoutMs: 30_000 };

type OrderEvent = { readonly type: 'add' } | { readonly type: 'pay' };

/** Counts events, and runs a slow charge when it is asked to pay. */
function orderMachine(charge: (key: string | undefined) => Promise<void>) {
  return setup({
    types: {} as { context: { readonly count: number }; events: OrderEvent },
    actors: { charge: fromPromise(({ self }) => charge(invocationKey(self))) },
    actions: { tell: reply(({ context }) => context.count) },
  }).createMachine({
    context: { count: 0 },
    on: { add: { actions: [assign({ count: ({ context }) => context.count + 1 }), 'tell'] } },
    initial: 'open',
    states: {
      open: { on: { pay: 'paying' } },
      paying: { invoke: { src: 'charge', onDone: 'open' } },
    },
  });
}

test('during a rolling restart, no ask fails or waits long, and no invoked promise runs twice', {
  tags: 'slow',
}, async () => {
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
  /**
   * Starts eight charges on two nodes, and stops one of them with `stop`. Returns how long the stop
   * took, and the numbers of calls and of distinct idempotency keys.
   */
  async function handOver(handOverMs: number, stop: (service: Service) => Promise<void>) {
    const charges: (string | undefined)[] = [];
    const machine = orderMachine(async (key) => {
      charges.push(key);
      await pause(service.simulation.clock, 20_000);
    });
    const service: Service = await Service.start({
      nodes: ['n1', 'n2'],
      kinds: () => [
        { name: 'orders', machine, handOverMs },
        { name: 'others', machine: counter, handOverMs },
      ],
    });
    const { simulation } = service;
    const orders = service.of<typeof machine>('orders');
    for (const key of KEYS.slice(0, 8)) orders.get(key).send({ type: 'pay' });
    await simulation.advance(1_000);
    const stoppedAt = simulation.clock.now();
    await simulation.settle(stop(service), { withinMs: 30_000 });
    const tookMs = simulation.clock.now() - stoppedAt;
    await simulation.advance(1_000);
    return { tookMs, charges: charges.length, keys: new Set(charges).size };
  }
  const stops: readonly [string, (service: Service) => Promise<void>][] = [
    ['a node stops', ({ simulation }) => simulation.node('n1').cluster.stop()],
    ['a kind stops', (service) => service.of('orders', 'n1').stop()],
  ];

  test.each(stops)(
    'end before %s, if `handOverMs` is long enough',
    { tags: 'slow' },
    async (_, stop) => {
      const { tookMs, charges, keys } = await handOver(60_000, stop);
      expect(tookMs).toBeGreaterThan(18_000);
      expect([charges, keys]).toEqual([8, 8]);
    },
  );

  test.each(stops)('run again elsewhere when %s, after half of `handOverMs`', async (_, stop) => {
    const { tookMs, charges, keys } = await handOver(1_000, stop);
    expect(tookMs).toBeGreaterThan(490);
    expect(tookMs).toBeLessThan(1_000);
    expect(charges).toBeGreaterThan(8);
    expect(keys).toBe(8);
  });
});
