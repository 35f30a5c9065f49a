import { expect, test } from 'vitest';
import { shop, WITH_FEED } from './backfill.fixtures.ts';
import { cartKind, keysUpTo } from './carts.ts';

test('`backfill` waits until every node declares the feed', async () => {
  const { carts, run, deploy, snapshots } = await shop(['a'], { nodes: 2 });
  await deploy(WITH_FEED);
  expect(await run(carts().backfill('report', { timeoutMs: 2_000 }))).toMatchObject({
    code: 'FEED_FAILED',
    reason: 'deploying',
    message: expect.stringContaining('(n2@'),
  });
  expect(snapshots()).toEqual([]);
  const waiting = carts().backfill('report');
  await deploy(WITH_FEED, { on: ['n2'] });
  expect(await run(waiting)).toMatchObject({ entries: 1 });
});

test('without a consumer, `backfill` stops at a backlog of 2,000 entries, and a later call continues from there', async () => {
  const keys = keysUpTo(2_100);
  const { sim, carts, run, deploy, snapshots, session } = await shop(keys);
  await deploy(WITH_FEED, { consumes: false });
  const totals: number[] = [];
  const onProgress = ({ entries }: { entries: number }) => void totals.push(entries);
  expect(await run(carts().backfill('report', { timeoutMs: 500, onProgress }))).toMatchObject({
    reason: 'backlog',
  });
  expect(totals).toEqual([250, 500, 750, 1_000, 1_250, 1_500, 1_750, 2_000]);
  expect(await sim.settle(session.feedLag())).toMatchObject([{ waiting: 2_000 }]);
  await deploy(WITH_FEED);
  expect(await run(carts().backfill('report'))).toMatchObject({ entries: 2_100 });
  expect(snapshots().sort()).toEqual(keys.sort());
});

test('`backfill` starts over with `restart: true`, or when the previous backfill has completed', async () => {
  const { carts, run, deploy, snapshots, interrupt } = await shop(keysUpTo(260));
  await deploy(WITH_FEED);
  expect(await interrupt()).toMatchObject({ reason: 'cancelled' });
  expect(snapshots()).toHaveLength(250);
  await run(carts().backfill('report', { restart: true }));
  expect(snapshots()).toHaveLength(510);
  await run(carts().backfill('report'));
  expect(snapshots()).toHaveLength(770);
});

test('a feed that was dropped and added again is filled from the start', async () => {
  const { carts, run, deploy, snapshots, interrupt } = await shop(keysUpTo(260));
  await deploy(WITH_FEED, { consumes: false });
  await interrupt();
  await deploy(cartKind([]), { consumes: false });
  expect(await run(carts().dropFeed('report'))).toBe(250);
  await deploy(WITH_FEED);
  await run(carts().backfill('report'));
  expect(snapshots()).toHaveLength(260);
});

test('`backfill` writes no entry twice, despite lost replies and concurrent calls', async () => {
  const keys = keysUpTo(600);
  let losses = 0;
  const fate = (name: string) =>
    name === 'backfill' && losses-- > 0 ? ({ lost: 'reply' } as const) : null;
  const { carts, run, deploy, seen, snapshots } = await shop(keys, { nodes: 2, fate });
  await deploy(WITH_FEED, { on: ['n1', 'n2'] });
  const both = Promise.all(['n1', 'n2'].map((node) => carts(node).backfill('report')));
  expect(await run(both)).toMatchObject([{ entries: 600 }, { entries: 600 }]);
  expect(snapshots().sort()).toEqual(keys.sort());

  seen.length = 0;
  losses = 4;
  expect(await run(carts().backfill('report', { restart: true }))).toMatchObject({ entries: 600 });
  expect(snapshots().sort()).toEqual(keys);
});
