import { assign, fromPromise, setup } from 'xstate';
import { reply } from '../../../src/actors/refs/reply.ts';
import { invocationKey } from '../../../src/durable/index.ts';
import { pause } from '../../../src/support/timers.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';

export const KEYS = Array.from({ length: 24 }, (_, index) => `o${index}`);

type OrderEvent = { readonly type: 'add' } | { readonly type: 'pay' };

/** Counts events, and runs a slow charge when it is asked to pay. */
export function orderMachine(charge: (key: string | undefined) => Promise<void>) {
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

/**
 * Starts eight charges on two nodes, and stops one of them with `stop`. Returns how long the stop
 * took, and the numbers of calls and of distinct idempotency keys.
 */
export async function handOver(handOverMs: number, stop: (service: Service) => Promise<void>) {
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
export const stops: readonly [string, (service: Service) => Promise<void>][] = [
  ['a node stops', ({ simulation }) => simulation.node('n1').cluster.stop()],
  ['a kind stops', (service) => service.of('orders', 'n1').stop()],
];
