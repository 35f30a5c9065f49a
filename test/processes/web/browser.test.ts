/** `chartmesh/client` in Chromium, against two processes behind a proxy. */
import type { BrowserContext, Page } from 'playwright-core';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import type { AskError, AskOptions } from '../../../src/client/index.ts';
import { describeBrowser } from '../../support/browser.ts';
import { describeNginx, startNginx } from '../../support/nginx.ts';
import { SECRET } from '../../web/orders.ts';
import type { ShopClient } from './app.ts';
import type { Follow } from './probe.ts';
import { openSite, type Server, type Site } from './site.ts';

// The globals of a page, for the functions that run there.
declare const follow: Follow;
declare const client: ShopClient;
declare const order: ReturnType<Follow>['order'];
declare const seen: ReturnType<Follow>['seen'];
declare const links: readonly string[];
declare const show: (ids: readonly string[]) => void;
declare const notes: { isOver?: boolean; answered?: number; until?: number };
declare const document: EventTarget & { querySelector(selector: string): { textContent: string } };
declare const MutationObserver: new (
  changed: () => void,
) => { observe(node: object, options: object): void };

let site: Site;

const range = (length: number) => Array.from({ length }, (_, at) => at);
const linksOf = (page: Page) => page.evaluate(() => links);
const linkOf = async (page: Page) => (await linksOf(page)).at(-1);
/** The cents of the order, or else its status. */
const shownBy = (page: Page) =>
  page.evaluate(() => order.getSnapshot().context?.cents ?? order.getSnapshot().status);
const shows = (page: Page, shown: number | string) => expect.poll(() => shownBy(page)).toBe(shown);
/** All that the page has shown, without duplicates. */
const pastOf = async (page: Page) =>
  (await page.evaluate(() => seen.map(({ context, status }) => context?.cents ?? status))).filter(
    (shown, at, all) => shown !== all[at - 1],
  );
const add = (key: string, cents: number, user?: string) =>
  site.direct(key, user).ask({ type: 'add', cents });
/** Resolves with the new total, or with the failure. */
const click = (page: Page, cents: number, options: AskOptions = {}) =>
  page.evaluate(
    ([cents, options]) =>
      order
        .ask({ type: 'add', cents }, options)
        .catch(({ reason, delivered }: AskError) => `${reason}, delivered: ${delivered}`),
    [cents, options] as const,
  );
const pendingIn = (page: Page) => page.evaluate(() => order.getSnapshot().pending.length);

async function goOffline(page: Page): Promise<void> {
  await page.context().setOffline(true);
  await expect.poll(() => page.evaluate('navigator.onLine')).toBe(false);
}

async function watching(
  key: string,
  { user = 'ann', api = '/api', origin = site.gateway.url } = {},
  profile?: BrowserContext,
): Promise<Page> {
  const page = await site.tab(profile ?? (await site.profile(user)), `${origin}/blank`);
  await page.evaluate(([key, api]) => void follow(key, api), [key, api] as const);
  await expect.poll(() => shownBy(page)).not.toBe('loading');
  return page;
}

describeBrowser('entities in a browser', () => {
  const ends: (() => unknown)[] = [];

  beforeAll(async () => {
    site = await openSite((undo) => ends.unshift(undo));
  });
  afterAll(async () => {
    for (const end of ends) await end();
  });
  beforeEach(async () => {
    const { gateway } = site;
    gateway.release();
    await expect.poll(() => gateway.open('watch').length).toBe(0);
    Object.assign(gateway, { requests: [], text: '' });
    return () => expect(gateway.text).not.toContain(SECRET);
  });

  describe('with React in Strict Mode', () => {
    const rendered = async (keys: readonly string[], profile?: BrowserContext) => {
      const url = `${site.gateway.url}/orders/${keys.join()}`;
      const page = await site.tab(profile ?? (await site.profile('ann')), url);
      await expect.poll(() => linkOf(page)).toBe('live');
      return page;
    };
    const enabledIn = (page: Page) => page.locator('button:enabled').allTextContents();

    test('thirty entities share one stream, so the browser still has a connection free to send an event', async () => {
      const keys = await Promise.all(range(30).map(() => site.place()));
      const page = await rendered(keys);
      await page.locator(`#${keys[29]}`).getByText('Add').click();
      await add(keys[0] ?? '', 7);
      await expect
        .poll(() => page.locator('p').allTextContents())
        .toEqual(['7 cents', ...Array(28).fill('0 cents'), '100 cents']);
      expect(site.gateway.count('/api/watch')).toBe(1);
    });

    test('the server renders for each user, and the page hydrates without an error', async () => {
      const key = await site.place(111);
      const textFor = async (user: string) => {
        const headers = { cookie: `user=${user}` };
        const html = await (await fetch(`${site.gateway.url}/orders/${key}`, { headers })).text();
        return /<p>(.*?)<\/p>/.exec(html)?.[1];
      };
      const texts = [];
      // Each of the two processes renders for ann first.
      for (const user of ['ann', 'ann', 'bob', 'bob']) texts.push(await textFor(user));
      expect(texts).toEqual(['111 cents', '111 cents', 'missing', 'missing']);

      const profile = await site.profile('ann');
      const complaints: string[] = [];
      profile.on('console', (line) => line.type() === 'info' || complaints.push(line.text()));
      site.gateway.fault = (path) => path === '/api/watch' && 'hold';
      const page = await site.tab(profile, `${site.gateway.url}/orders/${key}`);
      await expect.poll(() => site.gateway.count('/api/watch')).toBeGreaterThan(0);
      await expect.poll(() => page.textContent('p')).toBe('111 cents');
      site.gateway.release();
      await add(key, 1);
      await page.getByText('112 cents').waitFor();
      expect(complaints).toEqual([]);
    });

    test('a component that switches to another entity key never shows the state of the previous entity', async () => {
      const [first, second] = [await site.place(111), await site.place(222)];
      const page = await rendered([first]);
      const texts = await page.evaluateHandle((second) => {
        const texts: string[] = [];
        const note = () => texts.push(document.querySelector('p').textContent);
        new MutationObserver(note).observe(document, { subtree: true, characterData: true });
        show([second]);
        return texts;
      }, second);
      await add(first, 1);
      await page.getByText('222 cents').waitFor();
      expect(await texts.jsonValue()).toEqual(['loading', '222 cents']);
      await page.evaluate(() => show([]));
      await expect.poll(() => linkOf(page)).toBe('idle');
      await expect.poll(() => site.gateway.open('watch').length).toBe(0);
    });

    test('buttons are enabled only for the events that `can` allows, from the creation to the payment', async () => {
      const page = await rendered(['o-new']);
      await expect.poll(() => enabledIn(page)).toEqual(['Place']);
      await page.getByText('Place').click();
      await expect.poll(() => enabledIn(page)).toEqual(['Add']);
      await page.getByText('Add').click();
      await expect.poll(() => enabledIn(page)).toEqual(['Add', 'Pay']);
      await page.getByText('Pay').click();
      await expect.poll(() => enabledIn(page)).toEqual([]);
    });
  });

  test('a countdown is right in a browser whose clock is an hour ahead', async () => {
    const profile = await site.profile('ann');
    await profile.addInitScript('{ const { now } = Date; Date.now = () => now() + 3600000; }');
    const page = await watching(await site.place(), {}, profile);
    const leftMs = await page.evaluate(
      () => (order.getSnapshot().delays.payWithin ?? 0) - client.now(),
    );
    expect(Math.round(leftMs / 300_000)).toBe(3);
  });

  describe('in many tabs', () => {
    test('four tabs stream, the others poll, and one of them takes over from a closed tab', async () => {
      const [key, profile] = [await site.place(), await site.profile('ann')];
      const pages: Page[] = [];
      for (const _ of range(7)) pages.push(await watching(key, {}, profile));
      const statuses = () => Promise.all(pages.map(linkOf));
      expect(await statuses()).toEqual([...Array(4).fill('live'), ...Array(3).fill('polling')]);
      expect(await click(pages[6] as Page, 7)).toBe(7);
      for (const page of pages) await shows(page, 7);
      await pages.shift()?.close();
      await expect
        .poll(async () => (await statuses()).sort())
        .toEqual([...Array(4).fill('live'), ...Array(2).fill('polling')]);
    });

    test('a hidden tab switches from streaming to polling, even without the Web Locks API', async () => {
      const [key, profile] = [await site.place(), await site.profile('ann')];
      await profile.addInitScript('delete Navigator.prototype.locks');
      const page = await watching(key, {}, profile);
      // Chromium without a screen hides no tab by itself.
      const hide = (value: boolean) =>
        page.evaluate((value) => {
          Object.defineProperty(document, 'hidden', { value, configurable: true });
          document.dispatchEvent(new Event('visibilitychange'));
        }, value);
      await hide(true);
      await expect.poll(() => linkOf(page)).toBe('polling');
      await expect.poll(() => site.gateway.open('watch').length).toBe(0);
      await add(key, 5);
      await hide(false);
      await shows(page, 5);
      expect(await linksOf(page)).toEqual(['connecting', 'live', 'polling', 'live']);
    });
  });

  describe('behind a proxy that fails', () => {
    test('the page keeps its last state, marked as stale, while the proxy answers 502, and then recovers', async () => {
      const key = await site.place(1);
      const page = await watching(key);
      site.gateway.fault = () => 'down';
      for (const stream of site.gateway.open('watch')) stream.destroy();
      await expect.poll(() => site.gateway.count('/api/watch')).toBeGreaterThan(2);
      await add(key, 1);
      expect(await page.evaluate(() => order.getSnapshot().stale)).toBe(true);
      site.gateway.release();
      await shows(page, 2);
      expect(await pastOf(page)).toEqual([1, 2]);
      expect(await linksOf(page)).toEqual(['connecting', 'live', 'offline', 'unavailable', 'live']);
    });

    test('the page polls where streams are buffered', async () => {
      site.gateway.fault = () => 'buffer';
      const key = await site.place();
      const page = await watching(key);
      await add(key, 5);
      await shows(page, 5);
      expect(await linksOf(page)).toEqual(['connecting', 'polling']);
    });

    test('a stream that falls silent is replaced', async () => {
      const key = await site.place();
      const page = await watching(key, { api: '/pinging' });
      for (const stream of site.gateway.open('watch')) stream.pause();
      await add(key, 5);
      await shows(page, 5);
      expect(await linksOf(page)).toContain('offline');
    });

    test('a stream that lags behind replies does not revert the page', async () => {
      const key = await site.place();
      const page = await watching(key);
      for (const stream of site.gateway.open('watch')) stream.pause();
      for (const total of [1, 2, 3]) expect(await click(page, 1)).toBe(total);
      site.gateway.release();
      await add(key, 10);
      await shows(page, 13);
      expect(await pastOf(page)).toEqual([0, 1, 2, 3, 13]);
    });

    test('a late reply does not bring back an entity whose access has been revoked', async () => {
      const key = await site.place();
      const page = await watching(key);
      site.gateway.fault = (path) => path === '/api/ask' && 'hold';
      const clicked = click(page, 1);
      await shows(page, 1);
      await expect.poll(() => site.gateway.open('ask').length).toBe(1);
      await site.direct(key).ask({ type: 'transfer', to: 'bob' });
      await shows(page, 'missing');
      site.gateway.release();
      expect(await clicked).toBe(1);
      expect(await pastOf(page)).toEqual([0, 1, 'missing']);
    });

    test('an event whose replies are lost runs only once, although its retries reach different processes', async () => {
      const key = await site.place();
      const page = await watching(key);
      site.gateway.fault = (path) => path === '/api/ask' && site.gateway.count(path) < 4 && 'lose';
      expect(await click(page, 1)).toBe(1);
      expect(site.gateway.count('/api/ask')).toBe(4);
      site.gateway.fault = (path) => path === '/api/ask' && 'lose';
      const options = { once: 'second', timeoutMs: 1_000 };
      expect(await click(page, 1, options)).toBe('timeout, delivered: maybe');
      site.gateway.release();
      expect(await click(page, 1, { once: 'second' })).toBe(2);
      expect((await site.stored(key)).cents).toBe(2);
    });
  });

  test('events sent while offline run once and in order after reconnecting, unless they time out first', async () => {
    const key = await site.place();
    const page = await watching(key);
    await goOffline(page);
    expect(await click(page, 1, { timeoutMs: 300 })).toBe('timeout, delivered: no');
    const clicks = Promise.all([10, 20, 30].map((cents) => click(page, cents)));
    await expect.poll(() => pendingIn(page)).toBe(3);
    await page.context().setOffline(false);
    expect(await clicks).toEqual([10, 30, 60]);
    expect([await shownBy(page), await pendingIn(page)]).toEqual([60, 0]);
  });

  test('an ask rejects with its own reason if a guard refuses, the machine throws, or the event is too large or forbidden, and no secret leaks', async () => {
    const page = await watching(await site.place());
    expect(await click(page, 9_999)).toBe('refused, delivered: no');
    const reasons = await page.evaluate(() => {
      const large = order.ask({ type: 'note', text: 'x'.repeat(1e6) });
      const asks = [large, order.ask({ type: 'crash' }), order.ask({ type: 'ship' })];
      return Promise.all(asks.map((ask) => ask.catch(({ reason }: AskError) => reason)));
    });
    expect(reasons).toEqual(['too_large', 'failed', 'forbidden']);
  });

  describe('when access is revoked', () => {
    test('a page shows `missing` once a transition takes away the user’s access, or the entity is forgotten', async () => {
      const key = await site.place(1);
      const [ann, bob] = [await watching(key), await watching(key, { user: 'bob' })];
      await site.direct(key).ask({ type: 'transfer', to: 'bob' });
      await add(key, 1, 'bob');
      await shows(bob, 2);
      await shows(ann, 'missing');
      expect(await pastOf(ann)).toEqual([1, 'missing']);
      expect(await click(ann, 1)).toBe('missing, delivered: no');
      await site.servers[1].call('forget', key);
      await shows(bob, 'missing');
    });

    test('streams are renewed without a flicker, until the user is banned', async () => {
      const page = await watching(await site.place(1, 'eve'), { user: 'eve', api: '/brief' });
      await expect.poll(() => site.gateway.count('/brief/watch')).toBeGreaterThan(3);
      expect(await page.evaluate(() => [seen.length, links])).toEqual([1, ['connecting', 'live']]);
      for (const server of site.servers) await server.call('ban', 'eve');
      await expect.poll(() => linkOf(page)).toBe('unauthenticated');
      expect(await shownBy(page)).toBe('loading');
    });

    test('a stream ends when the caller’s token expires, and the page drops the state', async () => {
      const key = await site.place(1);
      const page = await site.tab(await site.profile('nobody'));
      await page.evaluate((key) => {
        Object.assign(globalThis, { notes: {} });
        const headers = () => ({ token: `ann ${notes.until ?? Date.now() + 3_000}` });
        follow(key, '/api', { headers });
      }, key);
      await shows(page, 1);
      await page.evaluate(() => Object.assign(notes, { until: 1 }));
      await expect.poll(() => linkOf(page)).toBe('unauthenticated');
      expect(await pastOf(page)).toEqual([1, 'loading']);
    });

    test('an event that one user queued while offline does not run after another user has logged in', async () => {
      // Bob may send events to the order when he logs in.
      const key = await site.place(1);
      const page = await watching(key);
      await goOffline(page);
      const clicked = click(page, 50);
      await expect.poll(() => pendingIn(page)).toBe(1);
      await site.direct(key).ask({ type: 'transfer', to: 'bob' });
      await site.logIn(page.context(), 'bob');
      await page.context().setOffline(false);
      expect(await clicked).toBe('other_caller, delivered: no');
      await shows(page, 1);
      expect(await click(page, 1)).toBe(2);
    });

    test('after `reconnect`, the page shows a newly logged-in user nothing of the previous user’s state', async () => {
      const page = await watching(await site.place(1));
      await site.logIn(page.context(), 'bob');
      await page.evaluate(() => client.reconnect());
      await shows(page, 'missing');
      expect(await pastOf(page)).toEqual([1, 'loading', 'missing']);
    });
  });

  describe('in a page of another origin', () => {
    // The origins differ only in their ports, so the browser sends the cookie.
    test('no request from an origin that is not listed runs, even behind a proxy that allows CORS for every origin', async () => {
      const key = await site.place();
      const page = await site.tab(await site.profile('ann'), `${site.stranger}/blank`);
      const body = JSON.stringify({
        kind: 'orders',
        key,
        once: 'a',
        event: { type: 'add', cents: 1 },
      });
      const post = (init: RequestInit) =>
        page.evaluate(
          ([url, init]) =>
            fetch(url, init as RequestInit).then(
              ({ status }) => status,
              () => 'blocked',
            ),
          [
            `${site.gateway.url}/api/ask`,
            { method: 'POST', credentials: 'include', body, ...init } as object,
          ] as const,
        );
      const json = { headers: { 'content-type': 'application/json' } };
      await post({ mode: 'no-cors' });
      expect(await post(json)).toBe('blocked');
      site.gateway.fault = () => 'cors';
      expect(await post(json)).toBe(403);
      expect(site.gateway.statusesFor(site.stranger)).toEqual([403, 405, 403]);
      expect((await site.stored(key)).cents).toBe(0);
    });

    test('a page whose origin is listed in `origins` can watch and send with the cookie', async () => {
      const key = await site.place();
      const page = await site.tab(await site.profile('ann'), `${site.friend}/blank`);
      await page.evaluate(([key, url]) => void follow(key, url, { credentials: 'include' }), [
        key,
        `${site.gateway.url}/api`,
      ] as const);
      expect(await click(page, 1)).toBe(1);
      await add(key, 2);
      await shows(page, 3);
      expect(await linkOf(page)).toBe('live');
    });
  });

  describeNginx("behind Debian's nginx", () => {
    test('the configuration in docs/guides/web-servers.md passes streams and events, and an oversized event fails as `too_large`', async () => {
      const [a, b] = site.servers;
      const recipe = blockOf('docs/guides/web-servers.md', 'proxy_pass')
        .replace(/:300([01]) /g, (_, last) => `:${(last === '0' ? a : b).port} `)
        .replace('location /', `location /blank { proxy_pass ${site.gateway.url}; } location /`);
      const key = await site.place();
      const page = await watching(key, { origin: await startNginx(recipe) });
      expect([await click(page, 1), await click(page, 1)]).toEqual([1, 2]);
      await add(key, 3);
      await shows(page, 5);
      expect(await linksOf(page)).toEqual(['connecting', 'live']);
      // nginx itself refuses more than 1 MB.
      const large = () =>
        order.ask({ type: 'note', text: 'x'.repeat(2e6) }).catch(({ reason }) => reason);
      expect(await page.evaluate(large)).toBe('too_large');
    });
  });

  // These tests come last, because they replace the server processes that the other tests share.
  describe('while server processes are killed or replaced', { timeout: 300_000 }, () => {
    /** Three pages add cent after cent to their orders. `finish` checks all that they have seen. */
    async function startClicking() {
      const users = await Promise.all(
        range(3).map(async () => {
          const key = await site.place();
          const page = await watching(key);
          const clicking = page.evaluate(async () => {
            Object.assign(globalThis, { notes: {} });
            const totals: number[] = [];
            while (!notes.isOver && totals.length < 4_000) {
              totals.push(await order.ask({ type: 'add', cents: 1 }, { timeoutMs: 120_000 }));
              notes.answered = totals.length;
              // Together the pages stay below the rate of one caller.
              await new Promise((next) => setTimeout(next, 75));
            }
            return totals;
          });
          // `finish` reports a failure, unless the test has failed before.
          clicking.catch(() => {});
          return { key, page, clicking };
        }),
      );
      const answered = (page: Page) => page.evaluate(() => notes.answered ?? 0);
      const goOn = () =>
        Promise.all(
          users.map(async ({ page, clicking }) => {
            const before = await answered(page);
            const more = async () => expect.poll(() => answered(page)).toBeGreaterThan(before + 2);
            await Promise.race([more(), clicking]);
          }),
        );
      const finish = () =>
        Promise.all(
          users.map(async ({ key, page, clicking }) => {
            await page.evaluate(() => Object.assign(notes, { isOver: true }));
            const totals = await clicking;
            expect(totals).toEqual(totals.map((_, at) => at + 1));
            expect(await add(key, 1_000)).toBe(totals.length + 1_000);
            await shows(page, totals.length + 1_000);
            expect(await pastOf(page)).toEqual([0, ...totals, totals.length + 1_000]);
            return page;
          }),
        );
      await goOn();
      return { goOn, finish };
    }

    /** Kills the servers when one of them has stored an event, whose answer the page never gets. */
    async function killAfterCommit(victims: readonly Server[]): Promise<void> {
      const { gateway } = site;
      gateway.fault = (path, port) => path === '/api/ask' && port === victims[0]?.port && 'hold';
      const held = () => gateway.open('ask').filter((answer) => answer.isPaused());
      await expect.poll(() => held().some(({ statusCode }) => statusCode === 200)).toBe(true);
      await Promise.all(victims.map((server) => server.stop('SIGKILL')));
      for (const answer of held()) answer.destroy();
      gateway.release();
    }

    test('each click runs exactly once despite `kill -9`, and no page shows an older state or goes blank', async () => {
      const [a, b] = site.servers;
      const { goOn, finish } = await startClicking();
      await killAfterCommit([a]);
      await goOn();
      await a.start();
      await killAfterCommit([b, a]);
      await Promise.all([a.start(), b.start()]);
      await goOn();
      for (const page of await finish()) expect(await linksOf(page)).toContain('offline');
    });

    test('each click runs exactly once during a rolling deploy of a new version, and no page shows an older state or goes blank', async () => {
      const { goOn, finish } = await startClicking();
      for (const server of site.servers) {
        expect(await server.stop('SIGTERM')).toBe(0);
        await server.start(2);
        await goOn();
      }
      for (const page of await finish()) {
        expect(await page.evaluate(() => order.getSnapshot().context?.note)).toBe('migrated');
      }
    });
  });
});
