/** An entity goes on while its last write is still in flight. */
import { expect, test } from 'vitest';
import type { StatementFate } from '../../../src/durable/store/memory/memory-session.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';

test('no acknowledged event is lost if the entity is reloaded while its last write is still in flight', async () => {
  const fates: Record<string, StatementFate[]> = { read: [], write: [] };
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'counters', machine: counter }],
    fate: (statement) => fates[statement]?.shift() ?? null,
  });
  const { simulation } = service;
  const order = service.of<typeof counter>('counters').get('a');
  const add = (number: number) => order.ask({ type: 'add', number }, { once: `add ${number}` });
  expect(await simulation.settle(add(1))).toBe(1);
  await simulation.advance(1_000);

  fates.write?.push({ delayMs: 100, replyMs: 1 });
  const slow = add(2);
  await simulation.advance(20);
  // The look-up of a receipt fails, which ends the execution. The next execution loads the
  // record, and looks up the receipts while the write arrives.
  fates.read?.push({ lost: 'refused' }, { delayMs: 1, replyMs: 1 }, { delayMs: 200, replyMs: 1 });
  const next = add(3);
  expect(await simulation.settle(Promise.all([slow, next]))).toEqual([2, 3]);
  const state = await simulation.settle(order.snapshot());
  expect(state).toMatchObject({ context: { numbers: [1, 2, 3] } });
});

test('a write that reaches the store after the node has timed it out changes nothing', async () => {
  const writes: StatementFate[] = [];
  const service = await Service.start({
    nodes: ['n1'],
    kinds: () => [{ name: 'counters', machine: counter }],
    fate: (statement) => (statement === 'write' ? writes.shift() : null) ?? null,
  });
  const { simulation } = service;
  const order = service.of<typeof counter>('counters').get('a');
  await simulation.settle(order.ask({ type: 'add', number: 1 }));

  // The statement times out after a second. The ask has timed out by then, so the write is not
  // retried.
  writes.push({ delayMs: 2_000, lost: 'reply' });
  const late = order.ask({ type: 'add', number: 2 }, { timeoutMs: 500 });
  await expect(simulation.settle(late)).rejects.toMatchObject({ delivered: 'maybe' });
  await simulation.advance(3_000);
  const state = await simulation.settle(order.snapshot());
  expect(state).toMatchObject({ context: { numbers: [1] } });
});
