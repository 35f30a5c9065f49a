/** The option `merge` of `send`. */
import { expect, expectTypeOf, test } from 'vitest';
import { type Draw, draw, merge, openStudio } from './studio.ts';

/** A page whose event `draw(0)` is on its way for the next 100 ms, so that later events wait. */
async function openBusyPage() {
  const studio = await openStudio();
  const tab = studio.openTab('ann', { roundTripMs: 100 });
  const board = tab.watch();
  await studio.sim.advance(1_000);
  board.send(draw(0), { merge });
  await studio.sim.advance(10);
  const strokesAfter = async (ms: number) => {
    await studio.sim.advance(ms);
    return (await studio.stored())?.strokes;
  };
  return { ...studio, tab, board, strokesAfter };
}

test('the type of `send` refuses an event with an unknown field', async () => {
  const { board } = await openBusyPage();
  const sent: string[] = [];
  const mock: Pick<typeof board, 'send'> = { send: ({ type }) => void sent.push(type) };
  mock.send(draw(1));
  // @ts-expect-error: the event has no such field.
  mock.send({ type: 'lift', colour: 'red' });
  expect(sent).toEqual(['draw', 'lift']);
});

test('queued events that are sent with `merge` become one event, both in `pending` and on the server', async () => {
  const { board, strokesAfter } = await openBusyPage();
  for (const point of [1, 2, 3]) {
    board.send(
      { type: 'draw', points: [point] },
      {
        merge(waiting, next) {
          expectTypeOf(waiting.points).toEqualTypeOf<number[]>();
          return { ...next, points: [...waiting.points, ...next.points] };
        },
      },
    );
  }
  expect(board.getSnapshot().pending).toEqual([draw(0), draw(1, 2, 3)]);
  expect(await strokesAfter(1_000)).toEqual([[0], [1, 2, 3]]);
  expect(board.getSnapshot()).toMatchObject({ pending: [], failure: undefined });
});

test('a new event is not merged into one that is already being retried', async () => {
  const { tab, board, sim, strokesAfter } = await openBusyPage();
  tab.lost.responses = 1;
  await sim.advance(1_000);
  board.send(draw(1), { merge });
  expect(await strokesAfter(20_000)).toEqual([[0], [1]]);
  expect(board.getSnapshot().failure).toBeUndefined();
});

type Board = Awaited<ReturnType<typeof openBusyPage>>['board'];

test.each<[string, (board: Board) => unknown, number[]]>([
  ['has no `merge`', (board) => board.send(draw(2)), [2]],
  ['has `once`', (board) => board.send(draw(2), { merge, once: 'own' }), [2]],
  ['comes from `ask`', (board) => board.ask(draw(2)), [2]],
  ['has another type', (board) => board.send({ type: 'lift' }, { merge: (_, next) => next }), []],
])('an event that %s is merged with neither neighbour', async (_, send, stroke) => {
  const { board, strokesAfter } = await openBusyPage();
  board.send(draw(1), { merge });
  send(board);
  board.send(draw(3), { merge });
  expect(await strokesAfter(1_000)).toEqual([[0], [1], stroke, [3]]);
});

test('if `merge` returns undefined, both events are sent, and the next joins the second', async () => {
  const { board, strokesAfter } = await openBusyPage();
  const upToTwo = (waiting: Draw, next: Draw) =>
    waiting.points.length < 2 ? merge(waiting, next) : undefined;
  for (const point of [1, 2, 3, 4]) board.send(draw(point), { merge: upToTwo });
  expect(await strokesAfter(1_000)).toEqual([[0], [1, 2], [3, 4]]);
});

test('events from before and after `reconnect` are not merged', async () => {
  const { tab, board } = await openBusyPage();
  board.send(draw(1), { merge });
  tab.client.reconnect();
  board.send(draw(2), { merge });
  expect(board.getSnapshot().pending).toEqual([draw(0), draw(1), draw(2)]);
});

test.each([
  ['first', [5_000, 25_000]],
  ['second', [25_000, 5_000]],
] as const)(
  'a merged event uses the longer timeout when its %s part has the shorter one',
  async (_, timeouts) => {
    const { tab, board, sim, strokesAfter } = await openBusyPage();
    await sim.advance(1_000);
    tab.lost.requests = 1;
    board.send(draw(1));
    for (const timeoutMs of timeouts) board.send(draw(2), { merge, timeoutMs });
    expect(await strokesAfter(20_000)).toEqual([[0], [1], [2, 2]]);
  },
);

test('a new event is not merged into a queued one that is about to time out', async () => {
  const { tab, board, sim, strokesAfter } = await openBusyPage();
  await sim.advance(1_000);
  tab.lost.requests = 1;
  board.send(draw(1));
  board.send(draw(2), { merge, timeoutMs: 10_000 });
  await sim.advance(9_950);
  board.send(draw(3), { merge });
  expect(await strokesAfter(10_000)).toEqual([[0], [1], [3]]);
});

const WRONG_RESULT = '`merge` must return an event of the same type, or undefined';

test.each<[string, unknown, string]>([
  ['is not a function', true, 'The option "merge" must be of type function'],
  ['changes its argument', (waiting: Draw) => waiting.points.push(2), 'not extensible'],
  ['returns null', () => null, WRONG_RESULT],
  ['returns a promise', async (_: Draw, next: Draw) => next, WRONG_RESULT],
  ['returns another type', () => ({ type: 'lift' }), WRONG_RESULT],
  ['returns NaN as a point', () => draw(Number.NaN), 'which JSON cannot hold'],
])('if `merge` %s, the new event fails, and the waiting one is sent', async (_, wrong, message) => {
  const { board, strokesAfter } = await openBusyPage();
  board.send(draw(1), { merge });
  board.send(draw(2), { merge: wrong as never });
  expect(await strokesAfter(1_000)).toEqual([[0], [1]]);
  expect(board.getSnapshot().failure).toMatchObject({
    name: 'AskError',
    reason: 'bad_request',
    delivered: 'no',
    cause: { message: expect.stringContaining(message) },
  });
});
