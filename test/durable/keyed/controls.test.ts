import { describe, expect, test } from 'vitest';
import { HOUR_MS, MINUTE_MS, range, startQueue } from './queue-site.ts';

describe('the controls of a key', () => {
  test('pause lets the running call end, starts no other, and outlasts a deploy', async () => {
    const site = await startQueue({ run: ({ takes }) => takes(2_000) });
    await site.add('a', range(3));
    await site.hooks.pause('a');
    await site.deploy();
    await site.add('a', [3], 2 * MINUTE_MS);
    expect(site.done).toEqual([0]);
    await site.hooks.resume('a');
    await site.sim.advance(7_000);
    expect(site.done).toEqual(range(4));
  });

  test('configure replaces the settings of one key, which then stays in the store', async () => {
    const site = await startQueue({ run: ({ takes }) => takes(5_000) });
    await site.hooks.configure('wide', { perKey: 3 });
    await site.hooks.configure('plain', { perKey: undefined });
    await site.add('wide', [...'abcd']);
    await site.add('plain', [1, 2]);
    expect(site.calls.map(({ input }) => input)).toEqual(['a', 'b', 'c', 1]);
    await site.sim.advance(MINUTE_MS);
    for (const _ of range(2)) await site.sim.skip(HOUR_MS).then(() => site.sim.advance(10_000));
    expect(await site.states()).toEqual(['wide idle']);
  });

  test('keyRate bounds the calls in each window, also across a deploy', async () => {
    const site = await startQueue({ keyRate: { count: 2, perMs: MINUTE_MS } });
    await site.add('a', range(5));
    await site.deploy();
    expect([site.done, await site.states()]).toEqual([[0, 1], ['a throttled']]);
    await site.sim.advance(MINUTE_MS);
    expect(site.done).toEqual(range(4));
  });

  test('drop spares a running item, says so, and ignores the id of another key', async () => {
    const { add, hooks, letters, sim, done } = await startQueue({
      run: ({ takes }) => takes(10_000),
    });
    await add('a', range(3));
    await add('b', ['b0', 'b1']);
    const [[first, second], [, foreign]] = [await hooks.items('a'), await hooks.items('b')];
    const ids = [first, second, foreign].map((item) => item?.id ?? '');
    expect(await hooks.drop('a', ids)).toEqual({ running: [first?.id] });
    await sim.advance(MINUTE_MS);
    expect([done, await letters()]).toEqual([[0, 'b0', 2, 'b1'], ['1 item_dropped']]);
  });

  test('drop with `all` empties a backlog of several pages, and leaves the key paused', async () => {
    const { add, hooks, states } = await startQueue();
    await hooks.pause('a');
    await add('a', range(2_100));
    expect(await hooks.drop('a', { all: true })).toEqual({ running: [] });
    expect([await hooks.items('a'), await states()]).toEqual([[], ['a paused']]);
    expect(await hooks.discard({ key: 'a' })).toBe(2_100);
  });

  test('items has pages, and backlog has the count and age of exactly that key', async () => {
    const { add, hooks } = await startQueue();
    await hooks.pause('ab');
    await add('ab', range(5));
    const first = await hooks.items('ab', { limit: 2 });
    const rest = await hooks.items('ab', { after: first[1]?.id });
    expect([first, rest].map((page) => page.map(({ input }) => input))).toEqual([
      [0, 1],
      [2, 3, 4],
    ]);
    expect([await hooks.backlog('ab'), await hooks.backlog('a')]).toEqual([
      { count: 5, isCapped: false, oldestAt: first[0]?.at },
      { count: 0, isCapped: false, oldestAt: null },
    ]);
  });
});
