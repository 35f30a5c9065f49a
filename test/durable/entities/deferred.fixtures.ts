import type * as v from 'valibot';
import { onTestFinished } from 'vitest';
import {
  type AnyActorLogic,
  type AnyEventObject,
  assign,
  fromCallback,
  type MachineContext,
  setup,
} from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { askEntity, reply, step } from '../../../src/machine.ts';
import type { Clock } from '../../../src/ports.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { fail } from './entity-nodes.ts';

const ask = askEntity as (kind: string, type: string) => AnyActorLogic;
const DEFERRED = ['settled', 'note', 'cancel', 'bad', 'odd', 'stray'];

interface Options {
  readonly defer?: readonly string[];
  readonly forgetAfterMs?: number;
  readonly schema?: v.GenericSchema<AnyEventObject>;
}

export function orderKind(clock: Pick<Clock, 'setTimeout'>, charges: string[], options: Options) {
  const { defer = DEFERRED, ...others } = options;
  const machine = setup({
    types: {} as { context: MachineContext; events: AnyEventObject },
    actors: {
      charge: step(({ key }) => {
        charges.push(key);
        return new Promise<void>((resolve) => clock.setTimeout(resolve, 20_000));
      }),
      question: ask('orders', 'settled'),
      flicker: fromCallback(({ sendBack }) => {
        sendBack({ type: 'open' });
        sendBack({ type: 'shut' });
      }),
    },
    actions: {
      log: assign({
        log: ({ context, event }) => [
          ...context.log,
          event.n ?? event.output ?? event.error.reason,
        ],
      }),
    },
  }).createMachine({
    context: { log: [] },
    initial: 'held',
    on: { cancel: '.cancelled' },
    states: {
      held: {
        meta: { defer },
        on: {
          go: 'awaiting',
          abort: 'cancelled',
          pay: 'charging',
          wait: 'waiting',
          query: 'asking',
          flicker: 'flickering',
          stray: { guard: () => false },
        },
      },
      charging: { meta: { defer }, invoke: { src: 'charge', onDone: 'awaiting' } },
      waiting: { meta: { defer }, after: { 1000: 'awaiting' } },
      flickering: {
        invoke: { src: 'flicker' },
        initial: 'shut',
        states: {
          shut: { meta: { defer }, on: { open: 'open' } },
          open: { on: { shut: 'shut', note: { actions: 'log' } } },
        },
      },
      asking: {
        invoke: {
          src: 'question',
          input: { key: 'o' },
          onDone: { target: 'paid', actions: 'log' },
          onError: { target: 'cancelled', actions: 'log' },
        },
      },
      awaiting: {
        on: {
          settled: { target: 'paid', actions: reply(() => 'thanks') },
          note: { actions: 'log' },
          bad: { actions: assign(fail) },
          odd: { actions: assign({ odd: () => () => {} }) },
          stray: { guard: ({ context }) => context.log.includes('ready'), actions: 'log' },
        },
      },
      paid: { type: 'final' },
      cancelled: { type: 'final' },
    },
  });
  return defineKind({ name: 'orders', machine, history: { keepMs: 3_600_000 }, ...others });
}

/** n1 serves, and n2 only asks. */
export async function start(first: Options = {}) {
  const charges: string[] = [];
  let options = first;
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onStart: ({ name, cluster, clock }) => {
      if (name === 'n1') entities(cluster, orderKind(clock, charges, options));
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const orders = entities<ReturnType<typeof orderKind>>(sim.node('n2').cluster, { name: 'orders' });
  const order = await sim.settle(orders.create('o'));
  return {
    sim,
    orders,
    order,
    charges,
    send: (type: string) => sim.settle(order.ask({ type })),
    post: (event: AnyEventObject, once?: string) => sim.settle(order.post(event, { once })),
    async state(afterMs = 100, key = 'o') {
      await sim.advance(afterMs);
      const { value, context } = (await sim.settle(orders.get(key).snapshot())) ?? {};
      return [value, context?.log];
    },
    async letters() {
      await sim.advance(100);
      const letters = await sim.settle(orders.deadLetters());
      return letters.reverse().map(({ event, reason }) => [event, reason]);
    },
    async crash(next = options) {
      await sim.advance(100);
      options = next;
      sim.kill('n1');
      sim.start('n1');
      await sim.advance(6_000);
    },
  };
}
