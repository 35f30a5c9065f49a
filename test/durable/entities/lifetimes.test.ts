/** When an entity is created, how long it deduplicates an event, and how it ends. */
import { expect, test } from 'vitest';
import { fieldsOf } from '../../../src/fields.ts';
import { DURABLE } from '../../../src/limits/durable.ts';
import { EntityNodes, list } from './entity-nodes.ts';
import { counter } from './machines.ts';
import { Service } from './service.ts';

const MINUTE_MS = 60_000;
const add = (number: number) => ({ type: 'add', number }) as const;

async function countersWith(options: { readonly onceForMs?: number } = {}) {
  const statements: string[] = [];
  const service = await Service.start({
    nodes: ['n1', 'n2'],
    kinds: () => [{ name: 'counters', machine: counter, ...options }],
    fate: (statement) => {
      statements.push(statement);
      return null;
    },
  });
  const { simulation } = service;
  const counters = service.of<typeof counter>('counters');
  const ref = counters.get('a');
  return {
    ...{ simulation, statements, counters, ref },
    numbers: async () => {
      const state = await simulation.settle(ref.snapshot());
      return state?.context.numbers;
    },
  };
}

test('`get(key)` alone neither reads nor writes the entity', async () => {
  const { simulation, statements, ref } = await countersWith();
  const ofEntities = () => statements.filter((each) => each === 'read' || each === 'write');
  await simulation.advance(5_000);
  expect(ofEntities()).toEqual([]);
  await simulation.settle(ref.ask(add(1)));
  expect(ofEntities()).toEqual(['read', 'write']);
});

test('a forgotten entity starts afresh with its next event', async () => {
  const { simulation, counters, ref, numbers } = await countersWith();
  await simulation.settle(ref.ask(add(1)));
  await simulation.settle(counters.forget('a'));
  await simulation.settle(ref.ask(add(2)));
  expect(await numbers()).toEqual([2]);
});

test('an event with `once` is deduplicated for `onceForMs`, by default for a day', async () => {
  const { simulation, ref, numbers } = await countersWith({ onceForMs: MINUTE_MS });
  const pay = () => simulation.settle(ref.ask(add(1), { once: 'payment' }));
  await pay();
  await simulation.advance(0.9 * MINUTE_MS);
  await pay();
  expect(await numbers()).toEqual([1]);
  await simulation.advance(0.2 * MINUTE_MS);
  await pay();
  expect(await numbers()).toEqual([1, 1]);
  expect(DURABLE.onceForMs).toBe(86_400_000);
});

test.each([
  ['removed', {}, 'closed'],
  ['lengthened', { forgetAfterMs: 60_000 }, undefined],
])('forgetAfterMs that a deploy has %s applies to finished entities', async (_, option, later) => {
  const site = await EntityNodes.start(({ lives }) => [
    { name: 'lists', machine: list, ...(lives === 1 ? { forgetAfterMs: 10_000 } : option) },
  ]);
  const state = async () =>
    fieldsOf(await site.sim.settle(site.get('lists', 'a').snapshot())).value;
  await site.sim.settle(site.get('lists', 'a').ask({ type: 'close' }));
  await site.crash('n1', 30_000);
  expect(await state()).toBe('closed');
  await site.sim.advance(40_000);
  expect(await state()).toBe(later);
});
