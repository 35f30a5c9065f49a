import { describe, expect, test } from 'vitest';
import { assign } from 'xstate';
import { created, keep, zeros } from './games.fixtures.ts';
import { counter, follow, site } from './site.ts';

describe('when a partition heals and two nodes have a room with the same key', () => {
  async function meet(events: readonly [number, number], other = counter()) {
    const { sim, join, lots, warnings } = await site({ machine: counter() });
    const sides = [lots, await join('b', { machine: other })];
    sim.cut(['gate', 'a'], ['b']);
    await sim.advance(30_000);
    const seen: unknown[][][] = [[], []];
    for (const [side, handle] of sides.entries()) {
      for (const key of 'abcdefgh') {
        const room = await sim.settle(handle.create(key, { side }));
        seen[side]?.push(follow(room));
        for (const _ of zeros(events[side] ?? 0)) await sim.settle(room.ask({ type: 'add' }));
      }
    }
    sim.heal();
    await sim.advance(60_000);
    expect(warnings).toContainEqual(expect.stringMatching(/STATE_LOST.*two nodes had/));
    return {
      sides: (await sim.settle(lots.list())).map(({ context }) => context.side).join(''),
      ends: seen.map((all) => [...new Set(all.map((each) => each.at(-1)))]),
    };
  }

  test('the room that has processed more events is kept, and the subscribers of the other get `not_found`', async () => {
    expect(await meet([2, 1])).toEqual({ sides: '00000000', ends: [[2], ['not_found']] });
    expect(await meet([1, 2])).toEqual({ sides: '11111111', ends: [['not_found'], [2]] });
  });

  test('the key’s owner keeps its own room if both have processed as many events, or if the other has a different machine version', async () => {
    const { sides } = await meet([1, 1]);
    expect(sides).toMatch(/01|10/);
    expect((await meet([2, 1], counter({ version: '2' }))).sides).toBe(sides);
  });
});

describe('a large room', () => {
  test.for(['open', 'sold'])(
    'with nearly a million values moves to another node in the state %s',
    async (target) => {
      const { ask, deploy, keys, warned } = await created({
        on: { go: { ...keep(() => zeros(999_900)), target } },
      });
      await ask('go');
      await deploy();
      expect(await warned()).toEqual([expect.stringContaining('LARGE_STATE')]);
      expect(await keys({ in: target })).toEqual(['vase']);
    },
  );

  test('with more than a million values causes a warning that names the limit, and another when it is lost in a move', async () => {
    const { ask, deploy, warned } = await created({ on: { go: keep(() => zeros(1_000_001)) } });
    await ask('go');
    await warned();
    await deploy();
    expect((await warned()).slice(1)).toEqual([
      expect.stringMatching(/CANNOT_MOVE.*more than 1000000 values/),
      expect.stringMatching(/STATE_LOST.*more than 1000000 values/),
    ]);
  });

  test('causes one `LARGE_STATE` warning while it grows, before it is too large for `snapshot`', async () => {
    const go = {
      actions: assign({ lines: ({ context }) => zeros((context.lines?.length ?? 0) + 500) }),
    };
    const { ask, context, warned } = await created({ on: { go } });
    for (const _ of zeros(129)) await ask('go');
    expect((await context()).lines).toHaveLength(64_500);
    await ask('add');
    expect(await warned()).toEqual([
      expect.stringMatching(/LARGE_STATE.*about 40,0.*context.lines.*65,000 values/),
    ]);
  });

  test('that is watched, and begins to grow after many events, causes that warning before its subscribers fail', async () => {
    const go = {
      actions: assign({ lines: ({ context }) => zeros((context.lines?.length ?? 0) + 800) }),
    };
    const { lots, ask, context, warned } = await created({ on: { go } });
    follow(lots.get('vase'));
    for (const _ of zeros(170)) await ask('add');
    for (const _ of zeros(80)) await ask('go');
    expect((await context()).lines).toHaveLength(64_000);
    expect(await warned()).toEqual([expect.stringMatching(/LARGE_STATE.*context.lines/)]);
  });
});
