/**
 * Carries out the remedies that the manual and the error hints suggest, and counts the calls that
 * reach the provider (the external service).
 */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, memoryStore } from '../../src/durable/index.ts';
import { EntityError } from '../../src/errors/durable.ts';
import { limit, runEntity, sequence, step } from '../../src/machine.ts';
import { callProgram } from '../support/call-program.ts';
import { LocalNode } from '../support/local-node.ts';

const PAY = { type: 'pay' };
const refuse = () => Promise.reject(new Error('503'));

/** The provider handles its first call with `first`, and accepts all others. */
async function start(first: () => Promise<void> = async () => {}, ofCharge = {}, ofJob = {}) {
  const keys: string[] = [];
  const call = async ({ key }: { key: string }) => {
    if (keys.push(key) === 1) await first();
  };
  const machine = setup({
    actors: { charge: step(call, { retries: 0, ...ofCharge }) },
  }).createMachine({
    initial: 'open',
    states: {
      open: { on: { pay: 'charging' } },
      charging: { invoke: { id: 'charge', src: 'charge', onDone: 'paid' } },
      paid: { on: { ship: 'shipped' } },
      shipped: { type: 'final' },
    },
  });
  const job = sequence<object>()
    .step('send', call, { retries: 0, ...ofJob })
    .done();
  const { cluster, id } = await LocalNode.start({ store: memoryStore(), guestsMayManage: true });
  const orders = entities(cluster, defineKind({ name: 'orders', machine, handOverMs: 1 }));
  const mails = entities(cluster, defineKind({ name: 'mails', machine: job }));
  const order = await orders.create('a');
  return {
    cluster,
    orders,
    order,
    mails,
    cli: async (line: string) => (await callProgram([...line.split(' '), '--seed', id])).code,
    reaches: (value: string) => expect.poll(() => order.snapshot()).toMatchObject({ value }),
    provider: () => ({ calls: keys.length, keys: new Set(keys).size }),
  };
}

test('a post that became a dead letter when its halted entity was retried runs after `chartmesh resend`', async () => {
  const { orders, order, cli, reaches, provider } = await start(refuse, {
    limit: limit('bank', { concurrency: 1 }),
  });
  await order.ask(PAY);
  await expect.poll(() => orders.count({ status: 'halted' })).toBe(1);
  await order.post({ type: 'ship' }, { once: 'parcel' });
  // The pause keeps the order in `charging` until the post has run.
  expect([await cli('pause bank'), await cli('retry orders/a')]).toEqual([0, 0]);
  await expect.poll(() => orders.deadLetters()).toMatchObject([{ reason: 'no_transition' }]);
  await cli('resume bank');
  await reaches('paid');
  expect(await cli('resend orders --yes')).toBe(0);
  await reaches('shipped');
  expect(provider()).toEqual({ calls: 2, keys: 1 });
});

test('the error hint for a finished entity says that `forget` leads to new idempotency keys, and recreating it does repeat the call', async () => {
  const { orders, order, reaches, provider } = await start();
  await order.ask(PAY);
  await reaches('paid');
  await order.ask({ type: 'ship' });
  const hint = expect.stringMatching(/forget\(key\).*new idempotency keys/);
  await expect(order.ask(PAY)).rejects.toMatchObject({ reason: 'finished', hint });
  await orders.forget('a');
  await (await orders.create('a')).ask(PAY);
  await expect.poll(provider).toEqual({ calls: 2, keys: 2 });
});

test('an ask to a deleted entity fails with `not_found`, and the hint for a deleted entity names `create`', async () => {
  const { orders, order } = await start();
  await orders.forget('a');
  await expect(order.ask(PAY)).rejects.toMatchObject({ reason: 'not_found' });
  expect(new EntityError('orders/a', 'forgotten', 'yes').hint).toContain('create(key, input)');
});

test('deleting the entity that holds the key of a child lets the parent repeat the call under a new idempotency key, as the hint says', async () => {
  const { cluster, mails, cli, provider } = await start();
  await (await mails.create('m', {})).result();
  const machine = setup({ actors: { mail: runEntity('mails', { cancel: null }) } }).createMachine({
    invoke: { id: 'mail', src: 'mail', input: { key: 'm', input: {} }, onDone: {} },
  });
  const parents = entities(cluster, defineKind({ name: 'parents', machine }));
  await parents.create('p');
  await expect.poll(() => parents.count({ status: 'halted' })).toBe(1);
  expect([await cli('forget mails/m --yes'), await cli('retry parents/p')]).toEqual([0, 0]);
  await expect.poll(provider).toEqual({ calls: 2, keys: 2 });
  const { hint } = new EntityError('mails/m', 'exists', 'no', { isCreation: true });
  expect(hint).toContain('new idempotency keys');
});

test('a halted job is ended by `resolve --error`, whereas `retry --event cancel` fails', async () => {
  const { mails, cli, provider } = await start(refuse);
  await mails.create('m', {}, { wait: false });
  await expect.poll(() => mails.count({ status: 'halted' })).toBe(1);
  await mails.create('m', {}, { wait: false, ifExists: 'replaceFinished' });
  expect(await cli('retry mails/m --event cancel')).toBe(1);
  expect(await cli('resolve mails/m send --error lost --yes')).toBe(0);
  await expect.poll(provider).toEqual({ calls: 2, keys: 2 });
});

test('`reopen` repeats the step of a failed job with a new idempotency key', async () => {
  const { mails, cli, provider } = await start(refuse, {}, { mayFail: 'always' });
  await (await mails.create('m', {})).result();
  expect(await cli('reopen mails/m --from failed --to send --accept send --yes')).toBe(0);
  await expect.poll(provider).toEqual({ calls: 2, keys: 2 });
});

test('`retry --restart` halts an `atMostOnce` step, which `resolve` then ends', async () => {
  const { orders, order, cli, reaches, provider } = await start(() => new Promise(() => {}), {
    atMostOnce: true,
  });
  await order.ask(PAY);
  await expect.poll(provider).toEqual({ calls: 1, keys: 1 });
  await cli('retry --restart --state charging --yes');
  await expect.poll(() => orders.count({ status: 'halted' })).toBe(1);
  expect(await cli('resolve orders/a charge --output null --yes')).toBe(0);
  await reaches('paid');
  expect(provider()).toEqual({ calls: 1, keys: 1 });
});

test('after `retry --restart`, a call that ignores its abort signal keeps its concurrency permit until it ends', async () => {
  let end = () => {};
  const hang = () => new Promise<void>((_, reject) => (end = reject));
  const { orders, order, cli, reaches, provider } = await start(hang, {
    limit: limit('bank', { concurrency: 1 }),
  });
  await order.ask(PAY);
  await expect.poll(provider).toEqual({ calls: 1, keys: 1 });
  expect(await cli('retry --restart --state charging --yes')).toBe(0);
  await expect.poll(() => orders.count({ status: 'queued' })).toBe(1);
  end();
  await reaches('paid');
  expect(provider()).toEqual({ calls: 2, keys: 1 });
});
