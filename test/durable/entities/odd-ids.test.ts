/** Unusual ids and references that XState accepts still work after the entity has slept. */
import { expect, test } from 'vitest';
import { assign, cancel, createMachine, raise, sendParent, stopChild } from 'xstate';
import { EntityNodes } from './entity-nodes.ts';

/** XState's types require strings, but JavaScript programs may pass numbers. */
const [ONE, TWO] = JSON.parse('[17, 18]');
const child = createMachine({ after: { 1000: { actions: sendParent({ type: 'count' }) } } });
const spawning = assign({ ref: ({ spawn }) => spawn('child', { id: ONE }) });
const stopping = stopChild(({ context }) => context.ref);
const counting = (id: string) => raise({ type: 'count' }, { delay: 1_000, id });

test.each([
  ['a delayed event with a number as its id', { entry: counting(ONE) }, [], 1],
  ['the cancel of a number', { entry: [counting(ONE), counting(TWO)] }, [cancel(TWO)], 1],
  ['a spawned child with a number as its id', { entry: spawning }, [], 1],
  ['an invoke with a number as its id', { invoke: { src: 'child', id: ONE } }, [], 1],
  ['the stop of a child that is stopped already', { entry: spawning }, [stopping], 0],
])('%s still works after the entity has slept', async (_, start, actions, count) => {
  const config: object = {
    ...start,
    context: { count: 0 },
    on: {
      go: { actions },
      count: { actions: assign({ count: ({ context }) => context.count + 1 }) },
    },
  };
  const machine = createMachine(config, { actors: { child } });
  const site = await EntityNodes.start(() => [{ name: 'desks', machine, idleMs: 200 }]);
  for (let round = 0; round < 2; round += 1) {
    await site.sim.settle(site.get('desks', 'a').ask({ type: 'go' }));
    expect(await site.context('desks', 'a')).toMatchObject({ count: round * count });
    await site.sim.advance(2_000);
  }
  expect(site.told).toEqual([]);
});
