import { expect, onTestFinished, test } from 'vitest';
import { assign, setup } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { start, upTo } from './posts.fixtures.ts';
import { tabKind } from './tabs.ts';

test.each(['n1', 'n3'])(
  'a post from the node %s runs immediately, with its `by` in the history',
  async (node) => {
    const { sim, on, tab, items } = await start();
    await sim.settle(on(node).get('a').post({ type: 'add', n: 1 }, { by: 'ann' }));
    await sim.settle(on(node).get('a').post({ type: 'add', n: 2 }));
    expect(await items(50)).toEqual([1, 2]);
    expect((await sim.settle(tab.history())).map(({ by }) => by)).toEqual([null, 'ann', null]);
  },
);

test.each(['n1', 'n3'])(
  'posts from the node %s run once and in order while the store is unreliable',
  async (node) => {
    const { sim, on, items } = await start();
    sim.store.degrade({ lostReplies: 0.15, lostRequests: 0.05, lateRequests: 0.1 });
    const tab = on(node).get('a');
    const posts = upTo(30).map((n) => tab.post({ type: 'add', n }, { timeoutMs: 100_000 }));
    await sim.settle(Promise.all(posts), { withinMs: 100_000 });
    sim.store.restore();
    expect(await items(10_000)).toEqual(upTo(30));
  },
);

test('a post that is made while no node serves its kind runs when a node starts', async () => {
  const { sim, tab, items } = await start();
  sim.kill(['n1', 'n2']);
  await sim.advance(15_000);
  await sim.settle(tab.post({ type: 'add', n: 1 }));
  sim.start('n1');
  expect(await items(10_000)).toEqual([1]);
});

test.each([2, 700])(
  '%i posts and the delays that waited for a node run in timestamp order',
  async (n) => {
    const note = (word: string) => ({ actions: { type: 'note', params: word } }) as const;
    const machine = setup({
      types: { context: {} as { log: string[] } },
      actions: { note: assign(({ context }, word: string) => ({ log: [...context.log, word] })) },
    }).createMachine({
      context: { log: [] },
      after: { 60000: note('reminder'), 120000: note('deadline') },
      on: { early: note('early'), bid: note('bid'), late: note('late'), ask: note('ask') },
    });
    const kind = defineKind({ name: 'auctions', machine });
    const sim = createSimulation({
      seed: 1,
      nodes: 2,
      onStart: ({ name, cluster }) => void (name === 'n1' && entities(cluster, kind)),
    });
    onTestFinished(() => sim.dispose());
    sim.start();
    await sim.waitForConvergence();
    const auction = entities<typeof kind>(sim.node('n2').cluster, { name: 'auctions' }).get('a');
    await sim.settle(
      entities<typeof kind>(sim.node('n2').cluster, { name: 'auctions' }).create('a'),
    );
    sim.kill('n1');
    await sim.advance(30_000);
    await sim.settle(auction.post({ type: 'early' }));
    await sim.advance(60_000);
    await sim.settle(Promise.all(upTo(n).map(() => auction.post({ type: 'bid' }))));
    await sim.advance(60_000);
    await sim.settle(auction.post({ type: 'late' }));
    sim.start('n1');
    await sim.settle(auction.ask({ type: 'ask' }, { timeoutMs: 60_000 }), { withinMs: 60_000 });
    await sim.advance(10_000);
    const log = (await sim.settle(auction.snapshot()))?.context.log ?? [];
    expect(log.filter((word) => word !== 'ask')).toEqual([
      'early',
      'reminder',
      ...Array(n).fill('bid'),
      'deadline',
      'late',
    ]);
    expect(log.indexOf('ask')).toBeGreaterThan(log.indexOf('deadline'));
  },
);

test('a post for a kind that was never served is not stored', async () => {
  const { sim, outcome } = await start();
  const other = defineKind({ name: 'tbas', machine: tabKind.machine });
  const typo = entities<typeof other>(sim.node('n3').cluster, { name: 'tbas' });
  expect(
    await outcome(typo.get('a').post({ type: 'add', n: 1 }, { timeoutMs: 500 })),
  ).toMatchObject({
    reason: 'not_served',
    delivered: 'no',
    entity: 'tbas/a',
  });
});

test('posts and asks share `once` keys, and a conflicting event becomes a dead letter', async () => {
  const { sim, tab, items, letters } = await start();
  for (const n of [1, 1, 2]) await sim.settle(tab.post({ type: 'add', n }, { once: 'x' }));
  await sim.advance(100);
  await sim.settle(tab.ask({ type: 'add', n: 1 }, { once: 'x' }));
  expect(await items(100)).toEqual([1]);
  expect(letters).toEqual(['tabs/a once_conflict']);
});

test.each([
  [{ type: 'xstate.init' }, {}, { reason: 'not_an_event' }],
  [{ type: 'add', n: () => 1 }, {}, { code: 'NOT_SERIALIZABLE', path: 'n' }],
  [{ type: 'add' }, { once: '' }, { code: 'INVALID_ENTITY_OPTION' }],
  [{ type: 'add' }, { by: 7 }, { code: 'INVALID_ENTITY_OPTION' }],
  [{ type: 'add' }, { transaction: {} }, { code: 'INVALID_ARGUMENT' }],
  [{ type: 'add' }, { tx: null }, { reason: 'no_transaction' }],
  [{ type: 'add' }, { tx: { query: async () => ({ rows: [] }) } }, { reason: 'other_database' }],
  [{ type: 'add' }, { signal: AbortSignal.abort() }, { reason: 'cancelled', delivered: 'no' }],
])('the post of %j with %j is rejected', async (event, options, error) => {
  const { tab, outcome } = await start();
  expect(await outcome(tab.post(event as never, options as never))).toMatchObject(error);
});
