/** The work that the handler skips or shares must not change what a caller may do or see. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import { rooms } from '../../src/rooms/index.ts';
import { liveRooms } from '../../src/rooms/live-rooms.ts';
import { RoomClient } from '../../src/rooms/room-client.ts';
import { expose, web } from '../../src/web/index.ts';
import { openClub } from './club.ts';
import { callerOf, framesOf, requestOf, statesIn } from './web-nodes.ts';

const PLAY = { type: 'play' } as const;
const rules = { present: undefined };

/** Returns a function that lists the types of the requests to rooms so far. */
function watchRequests() {
  const spy = vi.spyOn(RoomClient.prototype, 'request');
  onTestFinished(() => spy.mockRestore());
  return () => spy.mock.calls.map(([, type]) => type);
}

test.each([
  ['on this node needs no read', 'n2', ['askIf']],
  ['on another node is read first', 'n1', ['read', 'askIf']],
])('before the rules judge a page’s event, a watched room %s', async (_, node, expected) => {
  const { watch, ask } = await openClub('rooms', { nodes: 2, rules });
  await watch('ann', { node });
  const requests = watchRequests();
  expect(await ask('ann', PLAY, 'a', node)).toBe('1');
  expect(requests()).toEqual(expected);
});

test.each([
  ['does not allow an event after a ban', 'eve', 'ann', 'missing, no'],
  ['does not deny an event after a pardon', 'ann', 'eve', '1'],
])('an outdated cached state of a watched room %s', async (_, before, after, expected) => {
  const { watch, ask, tell, on } = await openClub('rooms', { rules });
  await tell({ type: 'ban', id: before });
  await watch('bob');
  const live = liveRooms.get(on().tables);
  const outdated = live?.localState('t');
  expect(outdated?.state.context).toMatchObject({ banned: before });
  if (live) live.localState = () => outdated;
  await tell({ type: 'ban', id: after });
  expect(await ask('ann', PLAY, 'a')).toBe(expected);
});

test('`can` evaluates a guard once for all viewers of one update unless it reads the caller, and evaluates `send` for each viewer', async () => {
  const { sim, settle } = await openClub('rooms');
  let isOpen = false;
  let runs = 0;
  const actions = () => {};
  const machine = createMachine({
    context: { n: 0 },
    on: {
      bid: { guard: () => ++runs > 0 && isOpen, actions },
      kick: { actions: assign({ n: 1 }) },
      deal: { guard: ({ event }) => event.by === 'bob', actions },
      fold: { guard: ({ event }) => JSON.stringify(event).includes('ann'), actions },
    },
  });
  const games = rooms(sim.node('n1').cluster, { name: 'games', machine });
  const exposed = expose(games, {
    read: () => true,
    send: ({ caller, event }) => event.type !== 'kick' || caller.id === 'ann',
    view: ({ context }) => context.n,
    events: { bid: null, kick: null, deal: null, fold: null },
  });
  const api = web({ caller: callerOf, kinds: { games: exposed } });
  onTestFinished(() => api.close());
  const room = await settle(games.create('g'));
  async function watch(user: string) {
    const request = requestOf('watch', { entities: [{ kind: 'games', key: 'g' }] }, { user });
    const frames = framesOf(await settle(api(request)));
    await sim.advance(500);
    return () => statesIn(frames).at(-1);
  }
  const pages = [await watch('ann'), await watch('bob')];
  runs = 0;
  await settle(room.ask({ type: 'kick' }));
  await sim.advance(500);
  expect(runs).toBe(1);
  isOpen = true;
  pages.push(await watch('cy'));
  expect(pages.map((last) => last())).toMatchObject([
    { context: 1, can: ['kick', 'fold'] },
    { context: 1, can: ['deal'] },
    { context: 1, can: ['bid'] },
  ]);
});

test('a transition that does not change the view sends no frame, even while the stream switches between patches and whole views', async () => {
  const { sim, on, tell } = await openClub('rooms', {
    rules: {
      ...rules,
      view: ({ context }: { context: { plays: number } }) => `${context.plays}`.repeat(2_000),
    },
  });
  const body = { entities: [{ kind: 'tables', key: 't' }], changes: true };
  const frames = framesOf(await on().api(requestOf('watch', body)));
  const hidden = Array.from({ length: 8 }, (_, at) => ({ type: 'ban', id: `${at}` }) as const);
  for (const event of [PLAY, PLAY, PLAY, PLAY, ...hidden, PLAY]) {
    await sim.advance(200);
    await tell(event);
  }
  await sim.advance(200);
  expect(frames.map(({ type }) => type)).toEqual(['hello', 'state', ...Array(5).fill('change')]);
});
