import { expect, test } from 'vitest';
import { start } from './deadlines.fixtures.ts';

test('600 posts, more than one read of the inbox returns, run before a later deadline and a later ask', async () => {
  const { sim, auction, log } = await start();
  sim.kill('n1');
  await sim.advance(30_000);
  await sim.settle(Promise.all(Array.from({ length: 600 }, () => auction.post({ type: 'bid' }))));
  await sim.advance(40_000);
  const asked = auction.ask({ type: 'ask' }, { timeoutMs: 60_000 });
  sim.start('n1');
  await sim.settle(asked, { withinMs: 60_000 });
  expect(await log()).toEqual([...Array(600).fill('bid'), 'deadline', 'ask']);
});
