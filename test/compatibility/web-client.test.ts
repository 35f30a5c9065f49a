/** A page that was loaded before the deploy talks to today's handler. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Chat } from '../web/chat.ts';
import { folderOf } from './member.ts';
import { describeRelease } from './release.ts';

describeRelease('1e0283a1', 'the browser client of release', () => {
  test('follows an entity whose steps report progress', async () => {
    const { connect } = await import(join(folderOf('1e0283a1'), 'dist/client/index.js'));
    const chat = await Chat.open();
    await chat.report('Hello');
    const page = await chat.page('ann', connect);
    await chat.report('Hello, Ann');
    expect(page.getSnapshot()).toMatchObject({ value: 'writing', stale: false });
    await chat.end();
    expect(page.getSnapshot()).toMatchObject({ value: 'written', stale: false });
  });
});
