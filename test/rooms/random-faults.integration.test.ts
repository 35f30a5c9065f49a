/** Nodes join, stop and stall, and links are reset, while rooms are asked, followed and listed. */
import { expect, test } from 'vitest';
import { createMachine, fromCallback, sendTo } from 'xstate';
import { type Rooms, rooms } from '../../src/rooms/index.ts';
import { seededRandom } from '../../src/testing/index.ts';
import { KEYS } from '../sharding/rooms.ts';
import { allOrFew } from '../support/cases.ts';
import { counter, follow, site } from './site.ts';

const SEEDS = allOrFew(
  Array.from({ length: 200 }, (_, at) => at + 1),
  [1, 4, 18],
);
const NAMES = ['a', 'b', 'c', 'd'];

// Each addition passes through the child, and its reference to the parent.
const child = createMachine({
  context: ({ input }) => Object(input),
  on: {
    pass: {
      actions: sendTo(
        ({ context }) => context.parent,
        ({ event }) => ({ ...event, type: 'add' }),
      ),
    },
  },
});
const copies = new Map<string, { live: number; most: number }>();
const census = fromCallback<{ type: string }, string>(({ input: key }) => {
  const count = copies.get(key) ?? { live: 0, most: 0 };
  copies.set(key, count);
  count.live += 1;
  count.most = Math.max(count.most, count.live);
  return () => {
    count.live -= 1;
  };
});
const machine = counter(
  {
    invoke: [
      {
        id: 'child',
        src: 'child',
        input: ({ self }: { self: object }) => ({ parent: self }),
      },
      { src: 'census', input: ({ context }: { context: { key: string } }) => context.key },
    ],
    on: { pass: { actions: sendTo('child', ({ event }) => event) } },
  },
  { child, census },
);

test.each(SEEDS)(
  'no room, child or subscriber is lost during random joins, stops, stalls and link resets, with seed %i',
  async (seed) => {
    copies.clear();
    const random = seededRandom(seed);
    const pick = <T>(all: readonly T[]) => all[Math.floor(random.float() * all.length)] as T;
    const network = { latencyMs: { min: 0.1, max: pick([1, 10, 40]) } };
    const { sim, lots, warnings, create, context, start, join, stop } = await site(
      { machine },
      { seed, network },
    );
    const serving = new Map<string, Rooms>([
      ['a', lots],
      ['b', await join('b')],
    ]);
    for (const key of KEYS) await create({ key }, key);
    const all = KEYS.map((key) => ({
      key,
      seen: follow(lots.get(key)),
      replies: [] as unknown[],
      inDoubt: 0,
    }));
    const wrong: string[] = [];
    const calls: Promise<unknown>[] = [];
    let isResetting = false;
    function call() {
      const [room, caller] = [pick(all), pick([lots, ...serving.values()])];
      const failed = (error: Error & { delivered: string; reason: string }) => {
        if (error.delivered === 'maybe') room.inDoubt += 1;
        // A reset fails the calls on its link.
        if (!isResetting || error.reason !== 'timeout') wrong.push(error.message);
      };
      const called =
        random.float() < 0.1
          ? lots.list().then(({ length }) => length === 12 || wrong.push(`${length} listed`))
          : (isResetting ? caller : lots)
              .get(room.key)
              .ask({ type: 'pass' })
              .then((n) => room.replies.push(n));
      calls.push(called.catch(failed));
      timer = sim.clock.setTimeout(call, pick([1, 20, 300]));
    }
    let timer = sim.clock.setTimeout(call, 0);
    const soon = (messages: number) => random.float() * messages * network.latencyMs.max;
    /** Resets one link up to three times, also while it is being restored. */
    function resetSoon(names: readonly string[]) {
      const one = pick(names);
      const other = pick(['gate', ...names.filter((name) => name !== one)]);
      for (const delayMs of [soon(4), soon(12), soon(24)].slice(0, pick([1, 2, 3])))
        sim.clock.setTimeout(() => sim.resetLinks(one, other), delayMs);
    }
    /** Stalls a node, and may reset a link, a few messages into the change that follows. */
    function disturbSoon(names: readonly string[]) {
      const [name, delayMs] = [pick(names), soon(4)];
      // A stalled node cannot reconnect, and a link that is down for two seconds is a partition.
      const stallMs = pick(isResetting ? [1, 500] : [1, 500, 3_000]);
      sim.clock.setTimeout(() => sim.node(name).status === 'running' && sim.freeze(name), delayMs);
      sim.clock.setTimeout(() => sim.thaw(), delayMs + stallMs);
      if (isResetting) resetSoon(names);
    }

    for (let round = 0; round < 8; round += 1) {
      const [name, names] = [pick(NAMES), [...serving.keys()]];
      const isStaying = serving.has(name) && (serving.size === 2 || random.float() < 0.3);
      isResetting = isStaying || random.float() < 0.6;
      if (isStaying) disturbSoon(names);
      else if (serving.delete(name)) {
        disturbSoon(names);
        await stop(name);
      } else {
        await start(name);
        disturbSoon([...names, name]);
        serving.set(name, rooms(sim.node(name).cluster, { name: 'lots', machine }));
      }
      await sim.advance(4_000);
    }
    sim.clock.clearTimeout(timer);
    await sim.settle(Promise.all(calls));
    await sim.advance(3_000);

    expect(
      [...warnings.filter((text) => text.includes('STATE_LOST')), ...wrong].slice(0, 3),
    ).toEqual([]);
    for (const { key, seen, replies, inDoubt } of all) {
      const { n } = await context(key);
      expect(copies.get(key)).toEqual({ live: 1, most: 1 });
      expect(new Set(replies).size).toBe(replies.length);
      expect(n).toBeGreaterThanOrEqual(replies.length);
      expect(n).toBeLessThanOrEqual(replies.length + inDoubt);
      expect(seen).toEqual([...new Set(seen)].sort((a, b) => Number(a) - Number(b)));
      expect(seen.at(-1)).toBe(n);
    }
  },
);
