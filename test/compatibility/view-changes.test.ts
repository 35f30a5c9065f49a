/**
 * A view is sent as a patch only if both ends support patches. With a client or a handler of 0.6.0,
 * each update contains the whole view.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openBoard, TEXT } from '../web/board.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '0.6.0';
const load = (build: Build, entry: string) =>
  import(join(folderOf(build), 'dist', entry, 'index.js'));

async function serverOf(build: Build) {
  const entries = ['testing', 'durable', 'web'].map((entry) => load(build, entry));
  return Object.assign({}, ...(await Promise.all(entries)));
}

describeRelease(OLD, 'large views with release', () => {
  test.each([
    [OLD, OLD, 6],
    [OLD, 'today', 6],
    ['today', OLD, 6],
    ['today', 'today', 1],
  ] as const)(
    'stay up to date from a handler of %s to a client of %s, and are sent as patches only if both are new',
    async (handler, client, wholeViews) => {
      const { sim, settle, page } = await openBoard({}, await serverOf(handler));
      const { connect } = await load(client, 'client');
      const [ann, bob] = [page('ann', connect), page('bob', connect)];
      await sim.advance(500);
      for (let round = 1; round <= 5; round += 1) {
        const view = { round, data: [round], text: TEXT };
        await settle(ann.actor.ask({ type: 'set', json: `[${round}]` }));
        expect(ann.actor.getSnapshot().context).toMatchObject(view);
        await sim.advance(500);
        expect(bob.actor.getSnapshot().context).toMatchObject(view);
      }
      expect(bob.line.received.split(TEXT).length - 1).toBe(wholeViews);
    },
  );

  test('today’s client, whose requests also carry the tag of its view, can send events as large as the old client can', async () => {
    const { sim, settle, page } = await openBoard({ bodyBytes: 256 });
    const largest = [];
    for (const build of [OLD, 'today'] as const) {
      const { actor } = page('ann', (await load(build, 'client')).connect);
      await sim.advance(500);
      let length = 1;
      const fits = () =>
        actor
          .ask({ type: 'set', json: '1'.padEnd(length) }, { once: `${largest.length}-${length}` })
          .then(
            () => true,
            () => false,
          );
      while (length < 256 && (await settle(fits()))) length += 1;
      largest.push(length);
    }
    expect(largest[0]).toSatisfy((length: number) => length > 50 && length < 256);
    expect(largest[1]).toBe(largest[0]);
  });
});

const FIRST_WITH_PATCHES = '0.7.0';

describeRelease(FIRST_WITH_PATCHES, 'views that change completely, with release', () => {
  test.each([
    [FIRST_WITH_PATCHES, FIRST_WITH_PATCHES],
    [FIRST_WITH_PATCHES, 'today'],
    ['today', FIRST_WITH_PATCHES],
    ['today', 'today'],
  ] as const)(
    'stay up to date from a handler of %s to a client of %s, and are followed by patches when the changes become small',
    async (handler, client) => {
      const { sim, settle, page } = await openBoard({}, await serverOf(handler));
      const { connect } = await load(client, 'client');
      const [ann, cem] = [page('ann', connect), page('cem', connect)];
      await sim.advance(500);
      const rowsOf = (round: number) => [`${round}`.padEnd(20_000, `${round}`)];
      async function show(data: unknown[]) {
        await settle(ann.actor.ask({ type: 'set', json: JSON.stringify(data) }));
        await sim.advance(500);
        expect(cem.actor.getSnapshot().context).toMatchObject({ data, text: TEXT });
      }
      const wholeViews = () => cem.line.received.split(TEXT).length - 1;

      for (let round = 1; round <= 6; round += 1) await show(rowsOf(round));
      expect(wholeViews()).toBe(handler === 'today' ? 3 : 1);
      for (let round = 7; round <= 16; round += 1) await show([...rowsOf(6), round]);
      expect(wholeViews()).toBe(handler === 'today' ? 6 : 1);
    },
  );
});
