/** Changes of views need both ends. With a client or a handler of 0.6.0, views travel whole. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openBoard, TEXT } from '../web/board.ts';
import { type Build, folderOf } from './member.ts';
import { describeRelease } from './release.ts';

const OLD = '7119e738';
const load = (build: Build, entry: string) =>
  import(join(folderOf(build), 'dist', entry, 'index.js'));

describeRelease(OLD, 'large views with release', () => {
  test.each([
    [OLD, OLD, 6],
    [OLD, 'today', 6],
    ['today', OLD, 6],
    ['today', 'today', 1],
  ] as const)('go from the handler %s to the client %s', async (handler, client, wholeViews) => {
    const entries = await Promise.all(
      ['testing', 'durable', 'web'].map((entry) => load(handler, entry)),
    );
    const { sim, settle, page } = await openBoard({}, Object.assign({}, ...entries));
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
  });
});
