import { expect } from 'vitest';
import {
  type AnyActorLogic,
  type AnyStateMachine,
  createMachine,
  fromCallback,
  fromPromise,
  setup,
} from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { callProgram } from '../../support/call-program.ts';
import { LocalNode } from '../../support/local-node.ts';
import { openShop } from '../shop.ts';

export type Price = { price: number };
type Pay = { type: 'pay'; method: { id: string }; quantity: number };

/** The entity `bills/b`, whose `charge` has failed once. */
export async function haltedBill(machineWith: (charge: AnyActorLogic) => AnyStateMachine) {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const cli = (...args: readonly string[]) => callProgram(args, { CHARTMESH_SEEDS: node.id });
  const inputs: unknown[] = [];
  const charge = fromPromise(async ({ input }) => {
    if (inputs.push(input) === 1) throw new Error('down');
  });
  const kind = {
    name: 'bills',
    machine: machineWith(charge),
    input: () => undefined,
    history: { keepMs: 3_600_000 },
  };
  const bill = entities(node.cluster, defineKind(kind)).get('b');
  const pay: Pay = { type: 'pay', method: { id: 'm' }, quantity: 2 };
  await bill.ask(pay);
  await expect.poll(() => bill.snapshot()).toHaveProperty('halted');
  const repair = (...args: readonly string[]) => cli('repair', 'bills/b', ...args, '--yes');
  return { node, cli, bill, inputs, repair };
}

export function invoking(input: (args: { context: Price; event: Pay }) => unknown) {
  return (charge: AnyActorLogic) =>
    setup({ types: { context: {} as Price, events: {} as Pay }, actors: { charge } }).createMachine(
      {
        context: { price: 1000 },
        initial: 'open',
        states: {
          open: { on: { pay: 'charging' } },
          charging: { invoke: { src: 'charge', input } },
        },
      },
    );
}

export async function haltedOrder() {
  const shop = await openShop();
  await shop.orders.get('o-1').ask({ type: 'convert', currency: 'EURO' });
  await shop.orders.get('o-1').ask({ type: 'pay' });
  await expect.poll(() => shop.stateOf('o-1')).toHaveProperty('halted', 'no currency: EURO');
  return shop;
}

export const REPAIR = ['repair', 'orders/o-1', '{"currency":"USD","token":"new"}'];

/** The entity `bills/b`, whose action `pay` has thrown once. `calls` has each call of `pay`. */
export async function haltedByAction(config: object) {
  const node = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const calls: { context: unknown; event: unknown; params: unknown; key: unknown }[] = [];
  const heard: unknown[] = [];
  const machine = createMachine(
    { context: { price: 1000, bank: 'x' }, ...config },
    {
      actions: {
        pay: ({ context, event, key }, params) => {
          if (calls.push({ context, event, params, key }) === 1) throw new Error('down');
        },
      },
      actors: { listener: fromCallback(({ receive }) => receive((event) => heard.push(event))) },
    },
  );
  const kind = defineKind({ name: 'bills', machine, input: () => undefined });
  const bill = entities(node.cluster, kind).get('b');
  await expect(bill.ask({ type: 'go' })).rejects.toMatchObject({ reason: 'halted' });
  const repair = (...args: readonly string[]) =>
    callProgram(['repair', 'bills/b', ...args, '--yes'], { CHARTMESH_SEEDS: node.id });
  return { bill, calls, heard, repair };
}

export const onGo = (...actions: readonly unknown[]) => ({ on: { go: { actions } } });
export const booking = ({ context }: { context: Price }) => ({
  type: 'book',
  cents: context.price,
});

export const byPrice = invoking(({ context }) => ({ cents: context.price }));
