/** Pages follow a large room, while links are reset and the room moves between nodes. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { Mirror } from '../../src/rooms/mirror.ts';
import { RoomHandle } from '../../src/rooms/rooms.ts';
import { allOrFew } from '../support/cases.ts';
import { openHall, seats, ticking } from '../web/hall.ts';
import { RandomEdits } from './random-edits.ts';

const SEEDS = Array.from({ length: allOrFew(60, 3) }, (_, at) => at + 1);
const NODES = ['a', 'b', 'c'];
const USERS = ['ann', 'bob', 'cem', 'dee'];

const first = () => ({
  // The edits may shrink everything else, and a context below 2,000 bytes is sent whole.
  rules: 'x'.repeat(2_000),
  list: seats(),
  table: { ...seats(30) },
  hands: Object.fromEntries(USERS.map((user): [string, unknown] => [user, [user]])),
});
type Context = ReturnType<typeof first>;

test.each(SEEDS)(
  'each page shows exactly its own view of each state, and ends with the last, during random link resets and moves: seed %i',
  async (seed) => {
    const restore = vi.spyOn(Mirror.prototype, 'restore');
    onTestFinished(() => restore.mockRestore());
    const random = new RandomEdits(seed);
    /** The JSON of the context after each number of ticks. */
    const history = [JSON.stringify(first())];
    const machine = ticking(first, ({ list, table, hands }) => {
      const user = random.pick(USERS);
      hands[user] = [user, history.length];
      const next = { list: random.edited(list), table: random.edited(table), hands };
      history.push(JSON.stringify(next));
      return next;
    });
    const view = ({ caller, context }: { caller: { id: string }; context: Context }) => ({
      hand: context.hands[caller.id],
    });
    const network = { latencyMs: { min: 0.1, max: random.pick([1, 10, 40]) } };
    const { sim, settle, page, hall, start, stop } = await openHall(
      machine,
      { shared: ['ticks', 'list', 'table'], view },
      { seed, network, nodes: NODES },
    );
    const pages: Awaited<ReturnType<typeof page>>[] = [];
    const wrong: string[] = [];
    function viewOf(user: string, ticks: number) {
      const { list, table, hands } = JSON.parse(history[ticks] ?? '');
      return JSON.stringify({ ticks, list, table, hand: hands[user] });
    }
    for (const [at, user] of USERS.entries()) {
      const opened = await page(user, NODES[at % 3]);
      opened.subscribe(({ context }) => {
        if (JSON.stringify(context) !== viewOf(user, Number(context?.ticks)))
          wrong.push(`${user} at ${context?.ticks}`);
      });
      pages.push(opened);
    }
    function click() {
      random.pick(pages).send({ type: 'tick' });
      timer = sim.clock.setTimeout(click, random.pick([0, 5, 200]));
    }
    let timer = sim.clock.setTimeout(click, 0);
    function resetSoon() {
      const one = random.pick(NODES);
      const other = random.pick(NODES.filter((name) => name !== one));
      sim.clock.setTimeout(() => sim.resetLinks(one, other), random.below(300));
    }

    for (let round = 0; round < 6; round += 1) {
      const [owner = ''] = (await settle(RoomHandle.ownerOf(hall()))).split('@');
      resetSoon();
      resetSoon();
      if (round % 3 === 1) await stop(owner).then(() => start(owner));
      await sim.advance(2_000);
    }
    // The last patches may be lost too, and then no later change reveals the gap.
    resetSoon();
    await sim.advance(150);
    sim.clock.clearTimeout(timer);
    await sim.advance(20_000);

    expect(wrong).toEqual([]);
    for (const { user, view, getSnapshot } of pages) {
      expect(JSON.stringify(view())).toBe(viewOf(user, history.length - 1));
      expect(getSnapshot()).toMatchObject({ stale: false, pending: [] });
    }
    const updates = restore.mock.calls.map(([update]) => update);
    const withPatches = updates.filter((update) => update[6]?.length);
    expect(withPatches.length).toBeGreaterThan(Math.max(100, updates.length / 2));
    // Each new owner begins its stamps at a random number.
    const journals = new Set(withPatches.map((update) => Math.round(Number(update[5]) / 1e6)));
    expect(journals.size).toBeGreaterThanOrEqual(3);
  },
);
