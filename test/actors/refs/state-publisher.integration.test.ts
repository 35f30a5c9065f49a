import { describe, expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import { A, B, virtualWorld } from '../../api/virtual-nodes.ts';
import { Listener } from './state-publisher.fixtures.ts';

/** A machine that increments `count` every millisecond, up to 1,000. */
const ticking = setup({
  types: { context: {} as { readonly count: number } },
  actions: { add: assign({ count: ({ context }) => context.count + 1 }) },
  guards: { isEarly: ({ context }) => context.count < 999 },
}).createMachine({
  context: { count: 0 },
  initial: 'on',
  states: {
    on: {
      after: {
        1: [
          { guard: 'isEarly', target: 'on', reenter: true, actions: 'add' },
          { target: 'off', actions: 'add' },
        ],
      },
    },
    off: { on: { end: 'done' } },
    done: { type: 'final' },
  },
});

describe('the values of `snapshots$` for an actor on another node', () => {
  test('are sent one at a time: a slow link carries few of them, including the latest', async () => {
    const world = virtualWorld(1, { min: 50, max: 50 });
    const [a, b] = [world.node(A), world.node(B)];
    await world.start(a, { host: A });
    await world.start(b, { host: B, seeds: ['a@10.0.0.1:4369'] });
    await world.advance(200);
    b.cluster.actors.behaviors.register('ticking', ticking);
    const spawned = a.cluster.actors.spawn('ticking', { on: b.cluster.getLocalNodeId() });
    await world.advance(200);
    const ref = await spawned;
    const { heard, end } = new Listener(ref.snapshots$);
    await world.advance(950);
    // Each state takes one round trip of 100 ms.
    expect(heard.length).toBeGreaterThanOrEqual(8);
    expect(heard.length).toBeLessThanOrEqual(9);
    await world.advance(300);
    expect(heard.at(-1)).toMatchObject({ value: 'off', context: { count: 1_000 } });
    ref.send({ type: 'end' });
    await world.advance(200);
    expect(heard.at(-1)).toMatchObject({ status: 'done', context: { count: 1_000 } });
    expect(await end).toBeNull();
  });
});
