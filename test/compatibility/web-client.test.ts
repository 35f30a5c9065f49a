/** A page that was loaded before the deploy talks to today's handler. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Release } from '../../harness/release.mjs';
import { Chat } from '../web/chat.ts';
import { folderOf } from './member.ts';
import { describeReleases } from './release.ts';

describeReleases('the browser client of release', testClient, { since: '0.1.0-c' });

function testClient(release: Release): void {
  test('receives the states of an entity whose step reports progress from today’s handler', async () => {
    const { connect } = await import(join(folderOf(release), 'dist/client/index.js'));
    const chat = await Chat.open();
    await chat.report('Hello');
    const page = await chat.page('ann', connect);
    await chat.report('Hello, Ann');
    expect(page.getSnapshot()).toMatchObject({ value: 'writing', stale: false });
    if (release !== '0.1.0-c') expect(page.getSnapshot().progress).toEqual({ write: 'Hello, Ann' });
    await chat.end();
    expect(page.getSnapshot()).toMatchObject({ value: 'written', stale: false });
  });
}
