/**
 * Clients and handlers of 0.7.0 combined with today's: frequent events, hidden tabs, and pages that
 * watch too many entities.
 */
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { draw, merge, openStudio } from '../client/studio.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';
import { webModulesOf } from './web-modules.ts';

const OLD = '0.7.0';

async function open(client: Build, handler: Build) {
  const load = (path: string) => import(join(folderOf(handler), 'dist', path));
  const server = {
    ...(await webModulesOf(handler)),
    rooms: (await load('sharding/index.js')).rooms,
    trackPresence: (await load('machine.js')).trackPresence,
  };
  const studio = await openStudio({ server, limits: { entitiesPerStream: 2 } });
  const { connect } = await webModulesOf(client);
  const openTab: typeof studio.openTab = (user, options) =>
    studio.openTab(user, { connect, ...options });
  return { ...studio, openTab };
}

describeRelease(OLD, 'pages and handlers beside release', () => {
  describe.each<[Build, Build]>([
    [OLD, OLD],
    [OLD, 'today'],
    ['today', OLD],
    ['today', 'today'],
  ])('a client of %s with a handler of %s', (client, handler) => {
    const isNewClient = client === 'today';

    test('delivers events with `merge` in order, which only a new client combines', async () => {
      const { sim, openTab, stored } = await open(client, handler);
      const board = openTab('ann', { roundTripMs: 150 }).watch();
      for (const point of [1, 2, 3]) {
        board.send(draw(point), { merge });
        await sim.advance(16);
      }
      await sim.advance(2_000);
      expect((await stored())?.strokes).toEqual(isNewClient ? [[1], [2, 3]] : [[1], [2], [3]]);
      expect(board.getSnapshot()).toMatchObject({ context: { points: [1, 2, 3] }, pending: [] });
    });

    test.each(['poll', 'stream'] as const)(
      'keeps the user of a hidden tab present, and keeps receiving states, with `whenHidden: %s`',
      async (whenHidden) => {
        const { sim, openTab, tell, stored } = await open(client, handler);
        const tab = openTab('ann', { whenHidden });
        const board = tab.watch();
        await sim.advance(1_000);
        tab.setHidden(true);
        await sim.advance(70_000);
        const isLive = isNewClient && whenHidden === 'stream';
        await tell(draw(1));
        await sim.advance(isLive ? 100 : 15_000);
        expect(board.getSnapshot().context).toEqual({ points: [1] });
        expect(tab.connection()).toEqual({ status: isLive ? 'live' : 'polling' });
        expect((await stored())?.door).toEqual(['ann joined']);
      },
    );

    test('keeps a hidden tab up to date although each request takes 8 s', async () => {
      const { sim, openTab, tell } = await open(client, handler);
      const tab = openTab('ann', { roundTripMs: 8_000 });
      const statuses: string[] = [];
      tab.client.connection.subscribe(({ status }) => statuses.push(status));
      tab.setHidden(true);
      const board = tab.watch();
      await sim.advance(40_000);
      await tell(draw(1));
      await sim.advance(40_000);
      expect(board.getSnapshot()).toMatchObject({ context: { points: [1] }, stale: false });
      expect(statuses).toEqual(['connecting', 'polling']);
    });

    test('reports `too_large` when a page watches too many entities, and recovers when the page drops one', async () => {
      const { sim, openTab, create } = await open(client, handler);
      await create(['b', 'c']);
      const tab = openTab('ann');
      const boards = ['a', 'b', 'c'].map((key) => tab.watch(key));
      const statuses = () => boards.map((board) => board.getSnapshot().status);
      await sim.advance(1_000);
      const isServedInPart = isNewClient && handler === 'today';
      expect(tab.connection().reason).toBe('too_large');
      expect(statuses()).toEqual(
        isServedInPart ? ['active', 'active', 'unavailable'] : ['loading', 'loading', 'loading'],
      );
      boards[0]?.close();
      await sim.advance(6_000);
      expect(statuses().slice(1)).toEqual(['active', 'active']);
      expect(tab.connection()).toEqual({ status: 'live' });
    });

    test('reports users to `trackPresence` in the order in which they joined', async () => {
      const { sim, openTab, stored } = await open(client, handler);
      for (const user of ['ann', 'bob', 'cem']) {
        openTab(user).watch();
        await sim.advance(user === 'ann' ? 2_000 : 50);
      }
      await sim.advance(1_000);
      expect((await stored())?.door).toEqual(['ann joined', 'bob joined', 'cem joined']);
    });
  });
});
