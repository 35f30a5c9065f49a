import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { now, reply } from '../../../src/machine.ts';
import { moving, rooms } from '../rooms.ts';

test('after the wall clock is set back, a delay that fires for one key does not freeze `now()` for another key', async () => {
  const machine = createMachine({
    context: { at: 0 },
    after: { 5000: {} },
    on: {
      time: {
        actions: [assign({ at: ({ self }) => now(self) }), reply(({ context }) => context.at)],
      },
    },
  });
  const { sim, join, ask } = await rooms(moving(() => machine, { handOver: false }));
  await join('a');
  await sim.settle(ask('early', 'time'));
  sim.jumpWall('a', -20_000);
  await sim.advance(6_000);
  const before = Number(await sim.settle(ask('late', 'time')));
  await sim.advance(2_000);
  const after = Number(await sim.settle(ask('late', 'time')));
  expect(Math.round((after - before) / 1_000)).toBe(2);
});
