/** Posts without a transaction, on simulated nodes. */
import { expect, test } from 'vitest';
import { start, upTo } from './posts.fixtures.ts';

test.each(['n1', 'n3'])(
  'a post from the node %s that times out is marked retryable only if it has a `once` key',
  async (node) => {
    const { sim, on, outcome } = await start();
    await sim.settle(on(node).get('a').post({ type: 'add', n: 0 }));
    sim.store.cut();
    const post = (once?: string) =>
      outcome(on(node).get('a').post({ type: 'add', n: 1 }, { once, timeoutMs: 200 }));
    expect(await post()).toMatchObject({ reason: 'timeout', delivered: 'maybe', retryable: false });
    expect(await post('x')).toMatchObject({
      reason: 'timeout',
      delivered: 'maybe',
      retryable: true,
    });
  },
);

test('refused posts are reported and kept, and `once` deduplicates them when resent', async () => {
  const { sim, tabs, letters } = await start();
  const tab = tabs.get('b');
  for (const _ of upTo(2))
    await sim.settle(tab.post({ type: 'add', n: 1 }, { once: 'x', by: 'bob' }));
  await sim.advance(100);
  expect(letters).toEqual(['tabs/b not_found', 'tabs/b not_found']);
  const letter = { reason: 'not_found', by: 'bob', event: { type: 'add', n: 1 } };
  expect(await sim.settle(tabs.deadLetters())).toMatchObject([letter, letter]);
  await sim.settle(tabs.create('b', { guest: 'bob' }));
  await sim.settle(tabs.resend({ key: 'b' }));
  await sim.advance(100);
  expect((await sim.settle(tab.snapshot()))?.context.items).toEqual([1]);
});
