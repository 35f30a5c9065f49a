import { expect, test } from 'vitest';
import { rooms } from '../../src/rooms/index.ts';
import { counter, site } from './site.ts';

test('the last node that serves a kind of rooms delays its stop, and hands them to a connected node that starts serving shortly afterwards', async () => {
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
