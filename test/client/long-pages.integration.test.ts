/** A page that watches more entities than `entitiesPerStream`. */
import { expect, test } from 'vitest';
import { draw, openStudio } from './studio.ts';

/** The limit is two, and the page has subscribed to `a`, `b`, `c` and the absent `d`. */
async function openLongPage({ isHidden = false } = {}) {
  const studio = await openStudio({ limits: { entitiesPerStream: 2, bodyBytes: 1_000 } });
  await studio.create(['b', 'c']);
  const tab = studio.openTab('ann');
  tab.setHidden(isHidden);
  const boards = ['a', 'b', 'c', 'd'].map((key) => tab.watch(key));
  await studio.sim.advance(1_000);
  const statuses = () => boards.map((board) => board.getSnapshot().status);
  return { ...studio, tab, boards, statuses };
}

test.each([
  ['live', false],
  ['polling', true],
])(
  'a %s page that exceeds `entitiesPerStream` keeps its first entities, and the others are `unavailable`',
  async (status, isHidden) => {
    const { sim, tab, boards, statuses, read, tell } = await openLongPage({ isHidden });
    await sim.advance(130_000);
    await tell(draw(1));
    await sim.advance(16_000);
    expect(statuses()).toEqual(['active', 'active', 'unavailable', 'unavailable']);
    expect(boards[0]?.getSnapshot()).toMatchObject({ context: { points: [1] }, stale: false });
    expect(tab.connection()).toEqual({ status, reason: 'too_large' });
    expect([...read].sort()).toEqual(['a', 'b']);
  },
);

test('when two pages exceed `entitiesPerStream` within half a minute, the handler reports that once, and keeps the stream open', async () => {
  const { sim, tab, openTab, errors } = await openLongPage();
  const other = openTab('bob');
  for (const key of ['a', 'b', 'c']) other.watch(key);
  await sim.advance(30_000);
  expect(errors).toEqual([
    expect.stringMatching(/caller .ann. exceeds limits.entitiesPerStream \(2\), so further/),
  ]);
  expect(tab.requests).toHaveLength(1);
});

test('entities beyond `entitiesPerStream` are served once the page unsubscribes from earlier ones', async () => {
  const { sim, tab, boards, statuses } = await openLongPage();
  for (const board of boards.slice(0, 2)) board.close();
  await sim.advance(2_000);
  expect(statuses().slice(2)).toEqual(['active', 'missing']);
  expect(tab.connection()).toEqual({ status: 'live' });
});

test('a page stays live when its list of entities grows beyond `bodyBytes`', async () => {
  const { sim, tab } = await openLongPage();
  const rows = Array.from({ length: 100 }, (_, at) => tab.watch(`row-${at}`));
  await sim.advance(1_000);
  expect(tab.connection()).toEqual({ status: 'live', reason: 'too_large' });
  expect(rows[99]?.getSnapshot().status).toBe('unavailable');
});
