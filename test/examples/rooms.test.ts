/** examples/rooms as its guide starts it, with real processes, Chromium and nginx. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import axe from 'axe-core';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { machine } from '../../examples/rooms/room.ts';
import { spawn } from '../../harness/child-process.mjs';
import { blockOf, fileNameOf } from '../../harness/manual/blocks.ts';
import { connect as connectClient } from '../../src/client/index.ts';
import type { Handler } from '../../src/web/index.ts';
import { ROOT } from '../package/packed.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { describeNginx, startNginx } from '../support/nginx.ts';
import { Program } from '../support/program.ts';
import { measure } from '../support/timing.ts';
import { doubleClick, failNext, picture } from './pages.ts';

const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');
const PATIENT = { timeout: 240_000 };

test('the code blocks of docs/cluster/rooms.md equal the files of examples/rooms', () => {
  for (const block of [
    blockOf('docs/cluster/rooms.md', '// room.ts'),
    blockOf('docs/cluster/rooms.md', '// api.ts'),
    blockOf('docs/cluster/rooms.md', '// table.tsx'),
  ]) {
    const name = fileNameOf(block);
    expect(block).toBe(`// ${name}\n${read(`examples/rooms/${name}`)}`);
  }
});

test('the simulation test of examples/rooms passes', PATIENT, async () => {
  const args = ['--import', 'tsx', 'examples/rooms/room.test.ts'];
  const child = spawn(process.execPath, args, { cwd: ROOT, stdio: 'pipe' });
  let output = '';
  child.stdout?.on('data', (text) => (output += text));
  await once(child, 'close');
  expect(output).toContain('pass 1');
});

test.each([
  [{ type: 'vote', by: 'bob', card: 8 }, []],
  [{ type: 'vote', by: 'bob', card: 8 }, ['vote']],
  [{ type: 'reveal' }, ['vote']],
  [{ type: 'next' }, ['vote', 'reveal']],
] as const)(
  'the event %j is refused if it names the previous round, and accepted for the current round, which has had the events %j',
  (click, steps) => {
    const table = createActor(machine, { clock: new SimulatedClock() }).start();
    const play = (type: 'vote' | 'reveal' | 'next', round: number) =>
      table.send({ type, round, by: 'ann', card: 5 } as never);
    for (const type of ['vote', 'reveal', 'next'] as const) play(type, 1);
    for (const type of steps) play(type, 2);
    const takes = (round: number) => table.getSnapshot().can({ ...click, round });
    expect([takes(1), takes(2)]).toEqual([false, true]);
  },
);

async function startExample() {
  const ports = await Promise.all(Array.from({ length: 7 }, () => freePort()));
  const [, script = ''] =
    /npm run (\w+)/.exec(blockOf('docs/cluster/rooms.md', 'npm install')) ?? [];
  const main = JSON.parse(read('package.json')).scripts[script].replace('tsx ', '');
  const env = { ...process.env, PORTS: ports.join() };
  const child = spawn(process.execPath, ['--import', 'tsx', main], {
    cwd: ROOT,
    env,
    stdio: 'pipe',
  });
  const closed = once(child, 'close');
  const example = { child, closed, ports, url: `http://127.0.0.1:${ports[0]}`, output: '' };
  const ready = new Promise((resolve) => {
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (text) => {
        example.output += text;
        if (example.output.includes('type deploy')) resolve(undefined);
      });
    }
  });
  await Promise.race([ready, closed]);
  expect(example.output).toContain(`open ${example.url}/?table=sprint&user=ann`);
  return example;
}

/**
 * A TCP proxy that acts as a player's network. Chromium's offline mode can neither cut an open
 * stream nor drop only the responses.
 */
async function networkTo(target: string) {
  const sockets = new Set<Socket>();
  let state: 'up' | 'losingAnswers' | 'down' = 'up';
  const server = createServer((page) => {
    if (state === 'down') return void page.destroy();
    const proxy = connect(Number(new URL(target).port), '127.0.0.1');
    page.on('close', () => proxy.destroy()).pipe(proxy);
    proxy.on('close', () => page.end()).on('data', (data) => state === 'up' && page.write(data));
    for (const socket of [page, proxy]) sockets.add(socket.on('error', () => {}));
  });
  function set(next: typeof state): void {
    state = next;
    if (state === 'down') for (const socket of sockets) socket.destroy();
  }
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    set('down');
    server.close();
  });
  return { set, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const sees = (page: Page, text: string) => page.getByText(text, { exact: true }).waitFor();

async function expectCards(page: Page, cards: string): Promise<void> {
  const shown = () =>
    page.locator('.card').evaluateAll((all) => all.map((card) => card.getAttribute('aria-label')));
  await expect.poll(shown).toEqual(cards.split(', '));
}

const expectNotices = (page: Page, ...texts: string[]) =>
  expect.poll(() => page.locator('[role=alert], [role=status]').allTextContents()).toEqual(texts);

async function expectAccessible(page: Page): Promise<void> {
  await page.evaluate(axe.source);
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme });
    expect(await page.evaluate('axe.run().then(({ violations }) => violations)')).toEqual([]);
  }
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(360);
}

/** Records each list of online players and each alert, however briefly the page shows it. */
const RECORD = `
  window.shown = new Set();
  new MutationObserver(() => {
    const all = document.querySelectorAll('[data-online=true] .name, [role=alert]');
    shown.add([...all].map((each) => each.textContent).join());
  }).observe(document.body, { subtree: true, childList: true, attributes: true });
`;

describeBrowser('planning poker', () => {
  let browser: Browser;
  let example: Awaited<ReturnType<typeof startExample>>;
  beforeAll(async () => {
    browser = await openBrowser();
    example = await startExample();
  }, PATIENT.timeout);
  afterAll(async () => {
    example?.child.kill('SIGKILL');
    await Promise.all([browser?.close(), example?.closed]);
  });

  async function open(url: string): Promise<Page> {
    const viewport = { width: 360, height: 680 };
    const context = await browser.newContext({ viewport, reducedMotion: 'reduce' });
    onTestFinished(() => context.close());
    context.setDefaultTimeout(60_000);
    const page = await context.newPage();
    await page.goto(url);
    return page;
  }

  test(
    'players meet through the lobby, and each screen passes the accessibility checks of axe at the size of a phone',
    PATIENT,
    async () => {
      const ann = await open(example.url);
      await ann.getByLabel('Your name').fill('ann');
      await click(ann, 'Take a seat');
      const bob = await open(`${example.url}/?user=bob`);
      await sees(bob, 'sprint 1 online');
      await expectAccessible(bob);
      await bob.getByRole('link', { name: 'sprint' }).click();
      await click(ann, '8');
      await expectCards(ann, 'ann: 8, bob: thinking');
      await expectCards(bob, 'ann: hidden, bob: thinking');
      await expect.poll(() => bob.getByRole('timer').textContent()).toMatch(/^\d+ s left$/);
      await expectAccessible(bob);
      await click(bob, 'Reveal cards');
      await expectCards(bob, 'ann: 8, bob: thinking');
      await expectAccessible(bob);
    },
  );

  /** Opens the same seat at another origin, which needs a copy of the browser's secret. */
  async function secondTab(first: Page, origin: string): Promise<Page> {
    const page = await open(origin);
    await page.evaluate(`localStorage.secret = '${await first.evaluate('localStorage.secret')}'`);
    await page.goto(origin + new URL(first.url()).search);
    return page;
  }

  test('two people with one name get two seats and cannot see each other’s card, and a second tab shares its seat', async () => {
    const seat = (user: string) => open(`${example.url}/?table=twins&user=${user}`);
    const [ann, other, bob] = [await seat('ann'), await seat('ann'), await seat('bob')];
    const tab = await ann.context().newPage();
    await tab.goto(ann.url());
    await sees(bob, '3 online');
    await click(ann, '8');
    await sees(other, '1 of 3 voted');
    const faces = (page: Page) =>
      page.locator('.card.shown, [aria-pressed=true]').allTextContents();
    await expect.poll(() => faces(tab)).toEqual(['8', '8']);
    await expect.poll(() => faces(other)).toEqual([]);
    await click(other, '3');
    await sees(bob, '2 of 3 voted');
    await expect.poll(() => ann.locator('[aria-current=true] .card').textContent()).toBe('8');
    await picture(ann, 'poker-one-name');
  });

  test('a table whose creation has failed is created by a later attempt', async () => {
    const ann = await open(example.url);
    await failNext(ann, 'create', 'failed', 'no');
    await ann.goto(`${example.url}/?table=retried&user=ann`);
    await sees(ann, '1 online');
    await expectNotices(ann, '');
  });

  async function pair(table: string) {
    const seat = (user: string) => open(`${example.url}/?table=${table}&user=${user}`);
    const pages = [await seat('ann'), await seat('bob')] as const;
    for (const page of pages) await sees(page, '2 online');
    return pages;
  }

  test('a double click votes once and keeps the revealed cards, and one vote of two is no agreement', async () => {
    const [ann, bob] = await pair('double');
    const button = (name: string) => ann.getByRole('button', { name, exact: true });
    await doubleClick(button('5'), () => sees(ann, '1 of 2 voted'));
    await picture(ann, 'poker-voting');
    await doubleClick(button('Reveal cards'), () => ann.locator('[data-revealed=true]').waitFor());
    await ann.locator('[role=status]:empty').waitFor({ state: 'attached' });
    await expect
      .poll(() => ann.locator('h2, output').allTextContents())
      .toEqual(['Round 1', 'Average 5.0 (1 of 2 voted)']);
    await picture(ann, 'poker-one-of-two-voted');
    await click(ann, 'Next round');
    await sees(bob, 'Round 2');
    await Promise.all([click(ann, '3'), click(bob, '3')]);
    await sees(ann, 'Agreed on 3');
  });

  test('a lost race is not shown as a failure, and an unconfirmed click is shown until the table changes', async () => {
    const [ann, bob] = await pair('race');
    await failNext(ann, 'ask', 'forbidden', 'no');
    await click(ann, '1');
    await expectNotices(ann, 'That has failed. Please try again.');
    await failNext(ann, 'ask', 'refused', 'no');
    await click(ann, '1');
    await expectNotices(ann, '');
    await failNext(ann, 'ask', 'timeout', 'maybe');
    await click(ann, '1');
    await expectNotices(ann, 'Your click is not confirmed yet.');
    await click(bob, '2');
    await expectNotices(ann, '');
  });

  test('an earlier failure does not hide that the connection is lost', async () => {
    const network = await networkTo(example.url);
    const ann = await open(`${network.url}/?table=offline&user=ann`);
    await sees(ann, '1 online');
    await failNext(ann, 'ask', 'forbidden', 'no');
    await click(ann, '1');
    await expectNotices(ann, 'That has failed. Please try again.');
    network.set('down');
    await expectNotices(ann, 'Connecting…');
  });

  test.each(['table=sprint&user=Ann Lee', 'table=my sprint&user=ann'])(
    'the lobby explains the invalid name in ?%s',
    async (query) => {
      const page = await open(`${example.url}/?${query}`);
      await expectNotices(page, 'A name has 1 to 20 characters: A to Z, digits, - and _.');
      await picture(page, 'poker-invalid-name');
    },
  );

  async function loneServer() {
    const ports = { HTTP_PORT: `${await freePort()}`, NODE_PORT: `${await freePort()}` };
    const env = { ...process.env, ...ports, CHARTMESH_SECRET: 'the secret of a lone poker server' };
    const start = async () => {
      const server = new Program(['--import', 'tsx', 'examples/rooms/server.ts'], {
        cwd: ROOT,
        env,
      });
      onTestFinished(() => server.dispose());
      await server.until(/ready/);
      return server;
    };
    return { start, server: await start(), url: `http://127.0.0.1:${ports.HTTP_PORT}` };
  }

  test(
    'the lobby lists an occupied table first, although 1,010 empty ones precede its key',
    PATIENT,
    async () => {
      const { url } = await loneServer();
      for (let index = 0; index < 1_010; index++) {
        const headers = () => ({ 'x-user': `user-${index}`, 'x-secret': 'secret' });
        await connectClient<Handler>(`${url}/api`, { headers })
          .entity('tables', `empty-${index}`)
          .create(undefined);
      }
      await sees(await open(`${url}/?table=occupied&user=ann`), '1 online');
      const lobby = await open(url);
      await expect
        .poll(() => lobby.locator('.open').first().textContent())
        .toBe('occupied 1 online');
      await picture(lobby, 'poker-lobby');
    },
  );

  test('a table that a crash has reset says so until its next round', PATIENT, async () => {
    const { start, server, url } = await loneServer();
    const ann = await open(`${url}/?table=crash&user=ann`);
    await click(ann, '5');
    await expectCards(ann, 'ann: 5');
    await expectNotices(ann, '');
    server.child.kill('SIGKILL');
    await server.exit();
    await start();
    await expectNotices(ann, 'This table was lost in a crash, and has started again.', '');
    await picture(ann, 'poker-after-crash');
    for (const name of ['5', 'Reveal cards', 'Next round']) await click(ann, name);
    await expectNotices(ann, '');
  });

  describeNginx('behind nginx', () => {
    test(
      'four players keep playing during a deploy and a network outage, and only closing a tab shows a player as offline',
      PATIENT,
      async () => {
        const servers = example.ports
          .slice(1, 4)
          .map((port) => `server 127.0.0.1:${port} max_fails=0;`);
        const url = await startNginx(`
        upstream poker { ${servers.join(' ')} }
        server { listen 80; location / { proxy_pass http://poker; } }`);
        const network = await networkTo(url);
        const seat = (base: string, user: string) => open(`${base}/?table=deploy&user=${user}`);
        const players = await Promise.all([
          seat(url, 'ann'),
          seat(url, 'bob'),
          seat(network.url, 'cy'),
          seat(network.url, 'di'),
        ]);
        const [ann, bob, cy, di] = players;
        // A second tab uses the example's own balancer.
        const pages = [...players, await secondTab(ann, example.url)];
        const onAll = <T>(act: (page: Page) => Promise<T>) => Promise.all(pages.map(act));
        const settled = () =>
          onAll((page) => page.locator('[role=status]:empty').waitFor({ state: 'attached' }));
        await onAll((page) => sees(page, '4 online'));
        await onAll((page) => page.evaluate(RECORD));

        // If a click were lost, the round would not finish.
        let round = 1;
        async function finishRound(): Promise<void> {
          await Promise.all([click(ann, '2'), click(bob, '3')]);
          await onAll((page) => expectCards(page, 'ann: 2, bob: 3, cy: 5, di: 8'));
          await click(ann, 'Next round');
          round += 1;
          await onAll((page) => sees(page, `Round ${round}`));
        }

        example.child.stdin?.write('deploy\n');
        while (!example.output.includes('deployed') && round < 1_000) {
          await Promise.all([click(cy, '5'), click(di, '8'), finishRound()]);
        }
        expect(example.output.match(/ended \(SIGTERM\)/g)).toHaveLength(3);
        await settled();

        network.set('losingAnswers');
        await click(cy, '5');
        await sees(ann, '1 of 4 voted');
        network.set('down');
        const failed = di.waitForEvent('requestfailed', (request) =>
          request.url().endsWith('/ask'),
        );
        await di.locator('button:text-is("8")').dispatchEvent('click');
        await failed;
        network.set('up');
        await settled();
        await finishRound();

        await Promise.all([click(ann, '1'), click(cy, '1'), click(di, '1')]);
        await sees(ann, '3 of 4 voted');
        expect(await bob.evaluate('[...shown]')).toEqual(['ann,bob,cy,di']);
        const closedAt = performance.now();
        await bob.close();
        await sees(ann, '3 online');
        measure('presence: other pages notice a closed tab', performance.now() - closedAt);
        for (const page of pages.filter((each) => each !== bob)) {
          await expectCards(page, 'ann: 1, cy: 1, di: 1');
          expect(await page.evaluate('[...shown]')).toEqual(['ann,bob,cy,di', 'ann,cy,di']);
        }
        expect(example.output).not.toContain('CHARTMESH_');
      },
    );
  });
});
