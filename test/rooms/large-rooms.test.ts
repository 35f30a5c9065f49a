import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { ReplyTo } from '../../src/machine.ts';
import { Followers } from '../../src/rooms/followers.ts';
import { Journal } from '../../src/rooms/journal.ts';
import { Mirror } from '../../src/rooms/mirror.ts';
import { openHall, seats, ticking } from '../web/hall.ts';

const shared = ['ticks', 'list'];
const large = ticking(() => ({ list: seats() }));

test.each([2, 100])(
  'a subscriber that modifies its snapshots of %i rows changes neither pages nor later snapshots',
  async (length) => {
    const { page, hall, tick } = await openHall(
      ticking(() => ({ list: seats(length) })),
      { shared },
    );
    const taken: number[] = [];
    const subscribe = () =>
      hall().snapshots$.subscribe(({ context }) => taken.push(context.list.splice(0).length));
    subscribe();
    const ann = await page('ann');
    await tick(3);
    const bob = await page('bob');
    expect([ann.view(), bob.view()]).toEqual(Array(2).fill({ ticks: 3, list: seats(length) }));
    expect(taken).toEqual(Array(4).fill(length));

    // Subscribers share each snapshot, so the second one gets the list that the first has emptied.
    subscribe();
    await tick();
    expect(taken.slice(4)).toEqual([0, length, 0]);
    expect([ann.view(), bob.view()]).toEqual(Array(2).fill({ ticks: 4, list: seats(length) }));
  },
);

test.each(['a', 'b'])(
  'the rules on node %s see a ban that has changed the context without a transition',
  async (node) => {
    let banned: string[] = [];
    const machine = ticking(
      () => ({ list: seats(), banned: [''] }),
      (context) => {
        ({ banned } = context);
      },
    );
    const send = ({ context }: { context: { banned: string[] } }) =>
      !context.banned.includes('eve');
    const { page, tick, settle } = await openHall(machine, { shared, send });
    const eve = await page('eve', node);
    await tick(3);
    banned.push('eve');
    await expect(settle(eve.ask({ type: 'tick' }))).rejects.toMatchObject({ reason: 'forbidden' });
  },
);

test('a page whose first read is overtaken by a change shows that change, although a subscriber has modified it', async () => {
  const { sim, page, hall } = await openHall(
    ticking(() => ({ list: [1] })),
    { shared },
  );
  const changed = new Promise((resolve) =>
    hall().snapshots$.subscribe(
      ({ context }) => context.list.pop() === context.ticks && resolve(null),
    ),
  );
  await sim.advance(200);
  const { read } = Followers.prototype;
  const slow = vi.spyOn(Followers.prototype, 'read').mockImplementationOnce(async function (
    this: Followers,
    ...given
  ) {
    const update = await read.apply(this, given);
    await Promise.all([hall().ask({ type: 'tick' }), changed]);
    return update;
  });
  onTestFinished(() => slow.mockRestore());
  expect((await page('ann')).view()).toEqual({ ticks: 1, list: [1] });
});

const ring: object[] = [];
ring.push(ring);

test.each([
  ['a function', Math.max],
  ['a cycle', ring],
  ['too many values', Array(66_000).fill(0)],
])('a page is stale while its large room contains %s, and then recovers', async (_, bad) => {
  let extra: unknown = [[]];
  const { sim, page, tick, errors } = await openHall(
    ticking(
      () => ({ list: seats() }),
      () => ({ extra }),
    ),
    { shared },
  );
  const ann = await page('ann');
  // The first ten events of a type would be refused.
  await tick(10);
  extra = bad;
  await tick();
  expect([ann.getSnapshot().stale, errors[0]]).toEqual([
    true,
    expect.stringContaining('cannot be sent'),
  ]);
  extra = null;
  await tick();
  await sim.advance(8_000);
  expect(ann.getSnapshot()).toMatchObject({ stale: false, context: { ticks: 12 } });
});

test('a subscriber whose patch cannot be applied gets the whole state, without a further change', async () => {
  const { page, tick } = await openHall(large, { shared });
  const ann = await page('ann');
  await tick(2);
  const restore = vi.spyOn(Mirror.prototype, 'restore').mockReturnValueOnce(undefined);
  onTestFinished(() => restore.mockRestore());
  await tick();
  expect(restore.mock.calls.map(([update]) => update[6]?.length)).toEqual([1, undefined]);
  expect(ann.view()).toEqual({ ticks: 3, list: seats() });
});

test('the owner frees its copy of the context when the last subscriber leaves', async () => {
  const { sim, hall, tick } = await openHall(large, {});
  const subscription = hall().snapshots$.subscribe();
  const clear = vi.spyOn(Journal.prototype, 'clear');
  onTestFinished(() => clear.mockRestore());
  await tick(3);
  expect(clear).not.toHaveBeenCalled();
  subscription.unsubscribe();
  await sim.advance(200);
  expect(clear).toHaveBeenCalledOnce();
});

test.each<[string, (replyTo: unknown) => unknown]>([
  ['in a short array', (replyTo) => [1, replyTo]],
  ['after many numbers', (replyTo) => [...Array(99).keys(), replyTo]],
  ['after many fields', (replyTo) => ({ ...Array(99).fill(0), replyTo })],
  ['in a Set within a Map', (replyTo) => new Map([[1, new Set([replyTo])]])],
  ['beside a cycle', (replyTo) => ({ ring, replyTo })],
  ['100 levels deep', (replyTo) => seats().reduce((inner) => [inner], replyTo)],
])('an ask waits for the reply of a room that keeps its `replyTo` %s', async (_, wrap) => {
  let replyTo: ReplyTo | undefined;
  const keep = assign(({ event }) => {
    if (!event.isLast) return { kept: null };
    replyTo = event.replyTo;
    return { kept: wrap(replyTo) };
  });
  const { sim, settle, hall } = await openHall(
    createMachine({ on: { tick: { actions: keep } } } as object),
    {},
  );
  // The first ten events of a type would be refused for a value that cannot move.
  for (const _tick of seats(10)) await settle(hall().ask({ type: 'tick' }));
  const last = { type: 'tick', isLast: true };
  const asked = hall().ask(last);
  await sim.advance(500);
  replyTo?.send('at last');
  expect(await settle(asked)).toBe('at last');
});
