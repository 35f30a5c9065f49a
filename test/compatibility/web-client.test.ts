/** A page that was loaded before the deploy talks to today's handler. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { Chat } from '../web/chat.ts';
import { folderOf } from './member.ts';
import { describeLastRelease } from './release.ts';

describeLastRelease('the browser client of release', () => {
  test('receives the states of an entity whose step reports progress from today’s handler', async () => {
    const { connect } = await import(join(folderOf(LAST_RELEASE), 'dist/client/index.js'));
    const chat = await Chat.open();
    await chat.report('Hello');
    const page = await chat.page('ann', connect);
    await chat.report('Hello, Ann');
    expect(page.getSnapshot()).toMatchObject({ value: 'writing', stale: false });
    expect(page.getSnapshot().progress).toEqual({ write: 'Hello, Ann' });
    await chat.end();
    expect(page.getSnapshot()).toMatchObject({ value: 'written', stale: false });
  });
});
