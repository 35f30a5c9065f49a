import { expect, it } from 'vitest';
import { allOrFew } from '../../support/cases.ts';
import { LeaseHolders } from './lease-holders.ts';

const NAMES = 'abcde';
const SHARDS = 256;
/** A node gives at most 52 shards away, and its next process gets as many. */
const MOVES_FOR_A_RESTART = 104;

/**
 * A world under load: many statements of a hand-over are in flight at once, promises are running,
 * and processes stall as if they waited for a core.
 */
function busyWorld(seed: number) {
  const world = new LeaseHolders({ seed, shards: SHARDS });
  const { clock, random } = world;
  const fate = (statement: string) => ({
    delayMs: 60 * random.float() ** 3,
    replyMs: statement === 'give' ? 150 + 450 * random.float() : 60 * random.float() ** 3,
  });
  const stall = () => {
    const node = world.running[Math.floor(random.float() * world.running.length)];
    node?.clock.freeze();
    clock.setTimeout(() => node && world.thaw(node), 300 * random.float());
    clock.setTimeout(stall, 200);
  };
  stall();
  const add = async (name: string) => {
    const { keys } = await world.add(name, { fate });
    keys.isQuiet = () => random.float() < 0.7;
  };
  return { world, add };
}

async function movesIn(world: LeaseHolders): Promise<number> {
  const session = await world.store.open('test', world.clock.node(0, 'observer'));
  const rows = session.shards();
  await world.run(200);
  return (await rows).reduce((sum, { epoch }) => sum + epoch, 0);
}

it.each(allOrFew([2, 5, 6, 9, 10, 20], [2, 6]))(
  'a rolling restart on a busy host moves no shards beyond those of each restarting node (seed %i)',
  async (seed) => {
    const { world, add } = busyWorld(seed);
    const isEven = () => world.running.length === NAMES.length && world.isEven();
    for (const name of NAMES) await add(name);
    expect(await world.run(10_000, isEven)).toBe(true);
    const before = await movesIn(world);
    for (const name of NAMES) {
      const node = world.nodes.get(name);
      if (node) void world.leave(node);
      expect(await world.run(6_000, () => node?.clock.stopped === true)).toBe(true);
      await add(name);
      await world.run(1_000 + 2_000 * world.random.float());
    }
    expect(await world.run(10_000, isEven)).toBe(true);
    const moves = (await movesIn(world)) - before;
    expect(moves).toBeLessThanOrEqual(NAMES.length * MOVES_FOR_A_RESTART);
  },
);
