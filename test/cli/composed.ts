/** A node with orders that run shipments, which ask a carrier, whose booking fails. */
import { expect } from 'vitest';
import { type AnyActorLogic, assign, setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import type { StoreClusterConfig } from '../../src/index.ts';
import { askEntity, isDefiniteFailure, runEntity, step } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

const history = { keepMs: 3_600_000 };
const ask = askEntity as (kind: string, type: string) => AnyActorLogic;
const book = step<unknown>(() => Promise.reject(new Error('503\u001b[31m for token=abc')), {
  retries: 1,
  minDelayMs: 1,
});

const carrier = setup({
  types: { context: {} as { label: unknown; replyTo?: unknown } },
  actors: { book },
}).createMachine({
  context: { label: '' },
  initial: 'idle',
  states: {
    idle: {
      on: {
        book: { target: 'booking', actions: assign({ replyTo: ({ event }) => event.replyTo }) },
      },
    },
    booking: {
      invoke: {
        id: 'book',
        src: 'book',
        onDone: { target: 'booked', actions: assign({ label: ({ event }) => event.output }) },
        onError: {
          guard: isDefiniteFailure,
          target: 'refused',
        },
      },
      on: { cancel: 'cancelled' },
    },
    booked: { type: 'final' },
    refused: { on: { note: { actions: assign({ label: ({ context }) => `${context.label}!` }) } } },
    cancelled: {},
  },
  output: 'booked',
});

/** Invokes `logic` for the entity whose key is the input, and then finishes. */
function waitingFor(logic: AnyActorLogic, inputOf: (key: string) => object) {
  return setup({
    types: { context: {} as { key: string }, input: '' },
    actors: { next: logic },
  }).createMachine({
    context: ({ input }) => ({ key: input }),
    initial: 'waiting',
    states: {
      waiting: {
        invoke: {
          id: 'next',
          src: 'next',
          input: ({ context }: { context: { key: string } }) => inputOf(context.key),
          onDone: 'done',
        },
      },
      done: { type: 'final' },
    },
  });
}

/**
 * Resolves when `carriers/a` has halted. `shipments/a` then waits for the carrier, and `orders/a`
 * waits for the shipment.
 */
export async function blockedOrder(
  config: Partial<Pick<StoreClusterConfig, 'store' | 'guestsMayManage'>> = {},
) {
  const node = await LocalNode.start({ guestsMayManage: true, store: memoryStore(), ...config });
  const serve = (name: string, machine: ReturnType<typeof waitingFor>) =>
    entities(node.cluster, defineKind({ name, machine, history }));
  const carriers = entities(
    node.cluster,
    defineKind({ name: 'carriers', machine: carrier, history, input: () => undefined }),
  );
  const shipments = serve(
    'shipments',
    waitingFor(ask('carriers', 'book'), (key) => ({ key })),
  );
  const orders = serve(
    'orders',
    waitingFor(runEntity('shipments', { cancel: null }), (key) => ({ key, input: key })),
  );
  await Promise.all([carriers.started, shipments.started]);
  await orders.create('a', 'a');
  const booking = () => carriers.get('a').snapshot();
  await expect.poll(booking, { interval: 10 }).toHaveProperty('halted');
  const env = { CHARTMESH_SEEDS: node.id, USER: 'ada' };
  const cli = (...args: readonly string[]) => callProgram(args, env);
  return { node, orders, booking, env, cli };
}

/** The lines of an output, without what differs between runs. */
export function steady(text: string): readonly string[] {
  return text
    .replace(/\d+ s\b/g, 'N s')
    .replace(/, on \S+$/m, '')
    .replace(/\/[\w-]+#\d+/g, '/KEY')
    .replace(/\d{4}-\S+Z/g, 'TIME')
    .replace(/(\S) {2,}/g, '$1  ')
    .trimEnd()
    .split('\n');
}
