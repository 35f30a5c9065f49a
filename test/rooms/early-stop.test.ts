import { expect, test } from 'vitest';
import { rooms } from '../../src/rooms/index.ts';
import { counter, site } from './site.ts';

test('the last node of a kind waits for a connected node that is about to serve it', async () => {
  const machine = counter();
  const { sim, start, create, context, warnings } = await site({ machine });
  await create({ n: 7 });
  await start('b');
  const stopped = sim.node('a').cluster.stop();
  await sim.advance(300);
  rooms(sim.node('b').cluster, { name: 'lots', machine });
  await sim.settle(stopped);
  expect([await context(), warnings]).toEqual([{ n: 7 }, []]);
});
