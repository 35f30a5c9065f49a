/** The presence of hidden tabs, and the option `whenHidden` of `connect`. */
import { describe, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { draw, openStudio } from './studio.ts';

describe('the user of a hidden tab is not reported as having left a room', () => {
  test.each([
    ['its first poll', 0],
    ['a later poll', 40_000],
  ])('if %s is lost', async (_, afterMs) => {
    const { sim, openTab, stored } = await openStudio();
    const tab = openTab('ann');
    tab.watch();
    await sim.advance(2_000);
    tab.setHidden(true);
    await sim.advance(afterMs);
    const statuses: string[] = [];
    tab.client.connection.subscribe(({ status }) => statuses.push(status));
    tab.lost.requests = 1;
    await sim.advance(60_000);
    expect((await stored())?.door).toEqual(['ann joined']);
    expect(statuses).not.toContain('offline');
  });

  test('while a database outage delays another entity that the tab watches', async () => {
    const { sim, openTab, stored } = await openStudio();
    const tab = openTab('ann', { roundTripMs: 600 });
    const archive = tab.client.entity('archives', 'a');
    archive.subscribe(() => {});
    tab.watch();
    await sim.advance(2_000);
    tab.setHidden(true);
    await sim.advance(20_000);
    sim.store.cut();
    await sim.advance(120_000);
    expect(archive.getSnapshot().stale).toBe(true);
    expect((await stored())?.door).toEqual(['ann joined']);
  });
});

test('a hidden tab on a slow network retries only its first poll early, and then polls every 15 s', async () => {
  const { sim, openTab, tell } = await openStudio();
  const tab = openTab('ann', { roundTripMs: 8_000 });
  tab.setHidden(true);
  const board = tab.watch();
  await tell(draw(1));
  await sim.advance(60_000);
  expect(board.getSnapshot()).toMatchObject({ context: { points: [1] }, stale: false });
  // At 0, 3, 18, 33 and 48 s.
  expect(tab.requests).toHaveLength(5);
});

describe("with `whenHidden: 'stream'`", () => {
  async function openHiddenTabs(count: number, hasLocks: boolean) {
    const studio = await openStudio({ hasLocks });
    const tabs = [];
    for (let opened = 0; opened < count; opened += 1) {
      const tab = studio.openTab('ann', { whenHidden: 'stream' });
      tabs.push({ ...tab, board: tab.watch() });
      await studio.sim.advance(1_000);
      tab.setHidden(true);
      await studio.sim.advance(1_000);
    }
    return { ...studio, tabs };
  }

  test('a hidden tab gets each state at once, also after its stream has been renewed', async () => {
    const { sim, tabs, tell, stored } = await openHiddenTabs(1, true);
    await sim.advance(70_000);
    await tell(draw(1));
    await sim.advance(100);
    expect(tabs[0]?.board.getSnapshot().context).toEqual({ points: [1] });
    expect((await stored())?.door).toEqual(['ann joined']);
  });

  test.each([
    ['two hidden tabs stream', true, ['live', 'live', 'polling', 'polling']],
    ['no hidden tab streams without Web Locks', false, Array(4).fill('polling')],
  ])(
    '%s, the other hidden tabs poll every 2 s, and visible tabs stream',
    async (_, hasLocks, statuses) => {
      const { sim, tabs, openTab, tell } = await openHiddenTabs(4, hasLocks);
      const visible = [openTab('ann'), openTab('ann')];
      for (const tab of visible) tab.watch();
      await tell(draw(1));
      await sim.advance(2_100);
      expect(tabs.map((tab) => tab.connection().status)).toEqual(statuses);
      expect(tabs.map(({ board }) => board.getSnapshot().context?.points[0])).toEqual([1, 1, 1, 1]);
      expect(visible.map((tab) => tab.connection().status)).toEqual(['live', 'live']);
    },
  );
});

test.each(['live', true, null])('`connect` refuses `whenHidden: %o`', (whenHidden) => {
  expect(() => connect('/api', { whenHidden: whenHidden as never })).toThrow(
    expect.objectContaining({
      name: 'TypeError',
      code: 'INVALID_WEB_OPTION',
      message: "`whenHidden` must be 'poll' or 'stream'",
    }),
  );
});
