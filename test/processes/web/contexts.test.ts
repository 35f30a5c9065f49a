/** Two users in Chromium watch one key, behind Express middleware that keeps the user in a store. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { rooms } from '../../../src/rooms/index.ts';
import { expose, toNode, web } from '../../../src/web/index.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { LocalNode } from '../../support/local-node.ts';

/** The part of Express that the test uses. The package has no types. */
interface App {
  use(
    path: string,
    handle: (req: IncomingMessage, res: ServerResponse, next: () => void) => void,
  ): App;
  listen(port: number, host: string): Server;
}
const express: () => App = createRequire(import.meta.url)('express');

const machine = createMachine({
  context: { round: 0, cards: { ann: 'ace', bob: 'king' } as Record<string, string> },
  on: { next: { actions: assign({ round: ({ context }) => context.round + 1 }) } },
});

const SCRIPT = `
import { connect } from './src/client/index.ts';
const client = connect('/api');
globalThis.shown = [];
for (const kind of ['games', 'tables']) {
  client.entity(kind, 'k').subscribe(({ context }) => {
    if (context) shown.push([kind, context.round, context.card].join(' '));
  });
}`;

describeBrowser('with a `view` that reads the user from an AsyncLocalStorage', () => {
  test('each user sees only their own view of one entity and of one room', async () => {
    const users = new AsyncLocalStorage<string>();
    onTestFinished(() => users.disable());
    const { cluster } = await LocalNode.start({ nodeName: 'web', store: memoryStore() });
    const games = entities(cluster, defineKind({ name: 'games', machine }));
    const tables = rooms(cluster, { name: 'tables', machine });
    const refs = [await games.create('k'), await tables.create('k')];
    const rules = {
      read: () => true,
      view: ({ context }: { context: { round: number; cards: Record<string, string> } }) => ({
        round: context.round,
        card: context.cards[users.getStore() ?? ''] ?? 'nobody',
      }),
    };
    const api = web({
      caller: () => ({ id: users.getStore() ?? 'nobody' }),
      kinds: { games: expose(games, rules), tables: expose(tables, rules) },
    });
    const resolveDir = fileURLToPath(new URL('../../..', import.meta.url));
    const stdin = { contents: SCRIPT, resolveDir };
    const { outputFiles } = await build({ stdin, bundle: true, write: false });
    const server = express()
      .use('/', (request, _, next) => users.run(request.headers.cookie?.slice(5) ?? '', next))
      .use('/api', toNode(api))
      .use('/page.js', (_, response) => response.end(outputFiles[0]?.text))
      .use('/', (_, response) => response.end('<!doctype html><script src="/page.js"></script>'))
      .listen(0, '127.0.0.1');
    onTestFinished(() => {
      api.close();
      server.close().closeAllConnections();
    });
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const browser = await openBrowser();
    onTestFinished(() => browser.close());

    const open = async (user: string) => {
      const profile = await browser.newContext();
      await profile.addCookies([{ name: 'user', value: user, url }]);
      const page = await profile.newPage();
      await page.goto(url);
      const shown = async () => [...new Set(await page.evaluate<string[]>('shown'))].sort();
      await expect.poll(shown).toHaveLength(2);
      return shown;
    };
    const [ann, bob] = [await open('ann'), await open('bob')];
    await Promise.all(refs.map((ref) => ref.ask({ type: 'next' })));

    await expect.poll(ann).toEqual(['games 0 ace', 'games 1 ace', 'tables 0 ace', 'tables 1 ace']);
    await expect
      .poll(bob)
      .toEqual(['games 0 king', 'games 1 king', 'tables 0 king', 'tables 1 king']);
  });
});
