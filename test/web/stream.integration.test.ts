import { describe, expect, test } from 'vitest';
import { SETUPS } from './engines.ts';
import { SECRET } from './orders.ts';
import { framesOf, statesIn, WebNodes } from './web-nodes.ts';

const ANN = { user: 'ann' };
const MISSING = { status: 'missing' };

describe.each(SETUPS)('a web handler for %s, called through %s:', (engine, path) => {
  /** A room that is missing, or that no watcher may read, is polled. */
  const pollMs = engine === 'rooms' ? 2_000 : 0;

  test('each caller gets its own view, and no frame for a transition that it cannot see', async () => {
    const shop = await WebNodes.open({ engine, path, nodes: 2 });
    const ann = await shop.watch(ANN, ['o-1'], 'n2');
    const clerk = await shop.watch({ user: 'clerk' });
    const bob = await shop.watch({ user: 'bob' });
    await shop.tell({ type: 'review' });
    await shop.sim.advance(500);
    expect(statesIn(ann)).toMatchObject([{ can: ['crash', 'add', 'transfer', 'note'] }]);
    expect(statesIn(clerk)).toMatchObject([
      { can: [], context: { reviews: 0 } },
      { can: [], context: { reviews: 1 } },
    ]);
    expect(statesIn(bob)).toEqual([MISSING]);
    expect(JSON.stringify([ann, clerk, bob])).not.toMatch(new RegExp(`${SECRET}|fraudCheck|owner`));
  });

  test('a transition can revoke a permission based on the context, and another can restore it', async () => {
    const shop = await WebNodes.open({ engine, path });
    const frames = await shop.watch(ANN);
    await shop.tell({ type: 'transfer', to: 'bob' });
    await shop.tell({ type: 'note', text: 'for Bob' });
    await shop.tell({ type: 'note', text: 'for all' });
    await shop.sim.advance(500);
    expect(statesIn(frames).slice(1)).toEqual([MISSING]);
    await shop.tell({ type: 'transfer', to: 'ann' });
    await shop.sim.advance(pollMs + 500);
    expect(statesIn(frames).map(({ status }) => status)).toEqual(['active', 'missing', 'active']);
    expect(JSON.stringify(frames)).not.toContain('for Bob');
  });

  test('`forget` hides an entity, even a finished one, and the next one is a new generation', async () => {
    const shop = await WebNodes.open({ engine, path, nodes: 2 });
    await shop.ask('ann', { type: 'add', cents: 1 });
    await shop.tell({ type: 'pay' });
    await shop.tell({ type: 'ship' });
    const frames = await shop.watch(ANN, ['o-1'], 'n2');
    await shop.settle(shop.orders().forget('o-1'));
    expect(statesIn(await shop.watch(ANN, ['o-1'], 'n2'))).toEqual([MISSING]);
    await shop.settle(shop.orders().create('o-1', { owner: 'ann', cents: 2 }));
    await shop.sim.advance(pollMs + 500);
    const [first, gone, second] = statesIn(frames);
    expect([first?.status, gone, second?.status]).toEqual(['done', MISSING, 'active']);
    expect(second?.life).not.toBe(first?.life);
  });

  test('a slow reader skips to the newest state, and does not delay other readers', async () => {
    const shop = await WebNodes.open({ engine, path });
    const slow = await shop.stream(ANN);
    const quick = await shop.watch(ANN);
    for (let n = 1; n <= 20; n += 1) {
      await shop.ask('ann', { type: 'add', cents: 1 });
      await shop.sim.advance(100);
    }
    const late = framesOf(slow);
    await shop.sim.advance(100);
    expect(statesIn(quick)).toHaveLength(21);
    expect(statesIn(late)).toMatchObject([{ context: { cents: 20 } }]);
  });
});
