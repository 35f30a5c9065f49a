import { expect, test } from 'vitest';
import { type AnyActorLogic, assign, createMachine, setup } from 'xstate';
import { check, defineKind, memoryStore } from '../../../src/durable/index.ts';
import { reply, step } from '../../../src/machine.ts';

const define = (machine: AnyActorLogic) =>
  defineKind({ name: 'orders', machine, requireNames: true });
const base = setup({ actors: { charge: step(async () => 1) }, actions: { mail: () => {} } });

const inline = createMachine({
  initial: 'open',
  states: { open: { on: { pay: { actions: () => {} } } } },
});
const INLINE = "state 'orders.open' has an inline action (on pay): name it in setup({ actions })";

const twice = (id?: string) =>
  base.createMachine({
    initial: 'card',
    states: {
      card: { invoke: { id: 'card', src: 'charge', onError: 'bank' } },
      bank: { invoke: { src: 'charge', ...(id && { id }) } },
    },
  });

test('requireNames accepts named actions, built-in actions, replies and a single invoke', () => {
  const machine = base.createMachine({
    entry: ['mail', assign({})],
    invoke: { src: 'charge' },
    on: { look: { actions: reply(() => 1) } },
  });
  expect(define(machine).name).toBe('orders');
  expect(define(twice('bank')).name).toBe('orders');
});

test('requireNames refuses an inline action', () => {
  expect(() => define(inline)).toThrow(INLINE);
});

test('requireNames refuses an invoke without an id if another one has the same actor', () => {
  expect(() => define(twice())).toThrow(
    "requireNames: state 'orders.bank' invokes 'charge', which has several invokes: give each an `id`",
  );
});

test('requireNames covers child machines', () => {
  const parent = setup({ actors: { worker: inline } }).createMachine({});
  expect(() => define(parent)).toThrow("state 'orders/worker.open' has an inline action");
});

test('check passes a kind without requireNames, and notes what the option would refuse', async () => {
  const store = memoryStore();
  expect(await check(defineKind({ name: 'orders', machine: inline }), { store })).toMatchObject({
    ok: true,
    warnings: [],
    notes: [INLINE],
  });
  expect(await check(define(twice('bank')), { store })).not.toHaveProperty('notes');
});
