/** A post that was stored before a deadline runs before it. */
import { expect, test } from 'vitest';
import { start } from './deadlines.fixtures.ts';

test("a post stored before a deadline runs before it, even if the entity is awake and the post's notification is lost", async () => {
  const { sim, auction, log } = await start();
  await sim.advance(59_800);
  sim.cut('n1', 'n2');
  await sim.settle(auction.post({ type: 'bid' }));
  expect(await log()).toEqual(['bid', 'deadline']);
});

test('after a halt, posts and a missed deadline run in the order of their times, and a deferred post waits for its state', async () => {
  const { sim, on, auction, fix, log } = await start();
  await sim.settle(auction.ask({ type: 'check' }));
  await sim.advance(1_000);
  for (const type of ['paid', 'bid']) await sim.settle(auction.post({ type }));
  await sim.advance(60_000);
  await sim.settle(auction.post({ type: 'late' }));
  expect(await log()).toEqual([]);
  fix.isDeployed = true;
  await sim.settle(on('n2').retry('a'));
  expect(await log()).toEqual(['bid', 'deadline', 'late', 'paid']);
  expect(await sim.settle(on('n2').deadLetters())).toEqual([]);
});
