/** In Chromium, on PostgreSQL: after an action, the console says what is known to have happened. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { type ConsoleUser, consoleHandler } from '../../../src/console/index.ts';
import { postgresStore } from '../../../src/durable/index.ts';
import { toNode } from '../../../src/web/index.ts';
import { ADMIN } from '../../console/client.ts';
import { DELAYS_MS, haltedParcels, MIXED } from '../../console/parcels.ts';
import { openTeaShop } from '../../console/tea-shop.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { ChildNode } from '../../support/child-node.ts';
import { click, confirm, isDrawn, textsOf } from '../../support/console-page.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';

const HALTED = '/entities/parcels?status=halted';
const MANY = Array.from({ length: 450 }, (_, at) => `a${at}`);
const PHONE = { width: 390, height: 844 };

describeBrowser('the outcomes of actions in the console', () =>
  describePostgres('on PostgreSQL', () => {
    let browser: Browser;
    let postgres: PostgresServer;
    let clusters = 0;
    beforeAll(async () => {
      [browser, postgres] = await Promise.all([openBrowser(), PostgresServer.start()]);
    });
    afterAll(() => Promise.all([browser.close(), postgres.stop()]));

    async function start() {
      clusters += 1;
      const clusterName = `shop-${clusters}`;
      const store = postgresStore(`postgres://test@/postgres?host=${postgres.options.host}`);
      const shop = await openTeaShop({ store, clusterName });
      const login: { user: ConsoleUser | null } = { user: ADMIN };
      const options = {
        basePath: '/ops',
        user: () => login.user,
        logger: { info() {}, error() {} },
      };
      const server = createServer(toNode(consoleHandler(shop.cluster, options)));
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const page = await browser.newPage({ viewport: { width: 1_280, height: 800 } });
      page.setDefaultTimeout(100_000);
      onTestFinished(async () => {
        await page.close();
        server.close().closeAllConnections();
        await shop.cluster.stop();
      });
      const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/ops`;
      const open = async (path: string) => {
        await page.goto(base + path);
        await isDrawn(page);
      };
      const shows = (selector: string) => expect.poll(() => textsOf(page, selector));
      /** Starts a node in another process, which then stops answering. */
      const freezePeer = async () => {
        const seeds = [shop.cluster.getLocalNodeId().toString()];
        const peer = await ChildNode.start({ nodeName: 'warehouse-frankfurt', clusterName, seeds });
        await expect.poll(() => shop.cluster.getConnectedNodes()).toHaveLength(1);
        peer.freeze();
        return peer;
      };
      return { ...shop, login, page, base, open, shows, freezePeer };
    }

    /** Holds the requests to a route back until the returned function is called. */
    async function held(page: Page, route: RegExp) {
      const released = Promise.withResolvers<void>();
      await page.route(route, (each) =>
        released.promise.then(() => each.continue()).catch(() => {}),
      );
      return released.resolve;
    }

    describe.each(DELAYS_MS)('with a provider that answers after %i ms', (ms) => {
      test('"Retry all" counts those that went on and those that halted again', async () => {
        const { cluster, page, open, shows } = await start();
        await haltedParcels(cluster, MIXED, ms);
        await open(HALTED);
        await click(page, 'Retry all');
        await confirm(page, 'Retry 10 entities');
        await shows('dialog .fates').toEqual(['6 went on, 4 halted again']);
        await shows('dialog p.alarm:not(.fates)').toEqual([
          expect.stringMatching(/^4 halted: no such street \(such as parcels\/x/),
        ]);
        await page.getByText('10 of 10 retried').waitFor();
      });

      test('a retry and a repair of one entity say whether it went on or halted again', async () => {
        const { cluster, page, open, shows } = await start();
        await haltedParcels(cluster, MIXED, ms);
        await open('/entities/parcels/a1');
        await click(page, 'Retry');
        await confirm(page, 'Retry');
        await shows('.notice').toEqual(['parcels/a1 has resumed. It went on.']);
        await open('/entities/parcels/x1');
        await click(page, 'Retry');
        await confirm(page, 'Retry');
        await shows('dialog [role=alert]').toEqual([
          'parcels/x1 has resumed. The entity has halted again: no such street',
        ]);
        await open('/entities/parcels/x2');
        await click(page, 'Repair');
        await page.getByLabel('Fields to set').fill('{ "input": { "key": "x9" } }');
        await confirm(page, 'Show plan');
        await confirm(page, 'Repair');
        await shows('dialog [role=alert]').toEqual([
          'parcels/x2 is changed. The entity has halted again: no such street',
        ]);
        await shows('dialog .buttons, .notice').toEqual(['Close', '']);
      });
    });

    test('work that has not ended is reported as still running, and its outcome as not known yet', async () => {
      const { cluster, page, open, shows } = await start();
      await haltedParcels(cluster, MIXED, 50_000);
      await open('/entities/parcels/x1');
      await click(page, 'Retry');
      await confirm(page, 'Retry');
      await shows('.notice').toEqual([
        'parcels/x1 has resumed. Its work is still running, so the outcome is not known yet.',
      ]);
      await open(HALTED);
      await click(page, 'Retry all');
      await confirm(page, 'Retry 9 entities');
      await shows('dialog .fates').toEqual(['9 still running']);
    });

    test('after a lost response, "Continue" retries only the other batches, and the doubtful ones are counted apart', async () => {
      const { cluster, page, open, shows } = await start();
      const refused = MANY.slice(0, 210).map((key) => `x${key}`);
      const { carrier } = await haltedParcels(cluster, [...MIXED, ...refused], 100);
      await open(HALTED);
      await page.route(/retry-many/, (route) => route.fetch().then(() => route.abort()), {
        times: 1,
      });
      await click(page, 'Retry all');
      await confirm(page, 'Retry 220 entities');
      await shows('dialog .warn').toEqual([
        'The response for 200 entities is lost, so it is not known whether the retry was made, and it is not sent again. Their state now: 6 went on, 194 halted.',
      ]);
      await confirm(page, 'Continue');
      await shows('dialog .fates').toEqual(['20 halted again']);
      expect(carrier.calls).toHaveLength(220);
    });

    test('a dialog that is closed while it runs leaves a notice with what it has done', async () => {
      const { cluster, page, open, shows } = await start();
      await haltedParcels(cluster, MANY);
      await open('');
      await page.getByRole('link', { name: /450 .*the carrier is down/ }).click();
      const release = await held(page, /retry-many/);
      await click(page, 'Retry all');
      await confirm(page, 'Retry 450 entities');
      await page.goBack();
      await page.locator('dialog').waitFor({ state: 'detached' });
      release();
      await shows('.notice').toEqual([
        'Retry: 200 of 450 retried. Some may have halted or failed again, so look at the list.',
      ]);
    });

    test('"Stop" ends the action after the current batch, and reports what was deleted', async () => {
      const { cluster, page, open, shows } = await start();
      const { parcels } = await haltedParcels(cluster, MANY);
      await open(HALTED);
      const release = await held(page, /forget-many/);
      await click(page, 'Delete all');
      await confirm(page, 'Delete 450 entities');
      await confirm(page, 'Stop');
      await shows('dialog .warn').toEqual(['Stopping after the current batch …']);
      release();
      await shows('dialog .warn').toEqual(['Stopped. What is done is not undone.']);
      await page.getByText('200 of 450 done').waitFor();
      expect(await parcels.count()).toBe(250);
    });

    test('an action whose session has expired says so, and changes nothing', async () => {
      const { cluster, login, page, open, shows } = await start();
      const { carrier } = await haltedParcels(cluster, MIXED);
      await open(HALTED);
      await click(page, 'Retry all');
      await shows('dialog h2').toEqual(['Retry 10 entities']);
      const release = await held(page, /api\/machine/);
      login.user = null;
      await confirm(page, 'Retry 10 entities');
      await shows('dialog [role=alert], dialog .warn').toEqual([
        'Your session has ended. Sign in again, then reload this page.',
      ]);
      release();
      expect(carrier.calls).toEqual([]);
    });

    test('a user who may only retry parcels gets that button and its outcome, and sees no other kind', async () => {
      const { cluster, login, page, open, shows } = await start();
      login.user = { id: 'bob', may: ['retry'], kinds: ['parcels'] };
      await haltedParcels(cluster, MIXED);
      await open(HALTED);
      await shows('.list .card-head').toEqual(['Entities Retry all']);
      await shows('nav [aria-label=Entities] span').toEqual(['parcels']);
      await click(page, 'Retry all');
      await confirm(page, 'Retry 10 entities');
      await shows('dialog .fates').toEqual(['6 went on, 4 halted again']);
    });

    test('a failure that no `onError` takes is refused without blaming the machine for its text', async () => {
      const { block, page, open, shows } = await start();
      await open(`/entities/charges/${encodeURIComponent(await block('a'))}`);
      await click(page, 'Resolve');
      await page.getByLabel('It failed').check();
      await page.getByLabel('Error message').fill('the card was stolen');
      await confirm(page, 'Resolve');
      await shows('dialog [role=alert]').toEqual([
        expect.stringMatching(/^The machine has no onError for this step/),
      ]);
    });

    test('the headline of a parent whose child was deleted says so once', async () => {
      const { block, charges, open, shows } = await start();
      await charges.forget(await block('a'));
      await open('');
      await shows('.problems strong').toEqual([
        expect.stringMatching(
          /^orders: 1 halted: The event for \S+ failed: \S+ was removed before it answered$/,
        ),
      ]);
    });

    test('blocked entities are a problem and a mark, and their number is not known while a node is silent', async () => {
      const { block, freezePeer, open, shows } = await start();
      await block('a');
      await open('');
      await shows('.problems strong').toContain('orders: 1 blocked');
      await shows('nav li:has(.dot) span').toEqual(['Overview', 'charges', 'orders']);
      const peer = await freezePeer();
      await shows('.tile[aria-label=orders] .badge').toEqual(['blocked: not known']);
      await shows('main').toEqual([expect.not.stringMatching(/AskError|timeoutMs/)]);
      await open('/entities/orders');
      await shows('.segments a').toContain('Blocked');
      peer.kill();
    });

    test('on a phone, the cluster view shows a link that is down, and breaks no address', async () => {
      const { freezePeer, open, page, shows } = await start();
      const peer = await freezePeer();
      await page.setViewportSize(PHONE);
      await open('/cluster');
      await shows('.matrix :is(.warn, .alarm)').toHaveLength(1);
      const overhang = `[...document.querySelectorAll('.matrix a, td .link')].filter((each) =>
        each.getBoundingClientRect().right > innerWidth || each.getClientRects().length > 1).length`;
      await expect.poll(() => page.evaluate(overhang)).toBe(0);
      await shows('main').toEqual([expect.not.stringMatching(/AskError|timeoutMs/)]);
      peer.kill();
    });

    test('the table behind a problem has a count, and pages of the usual size', async () => {
      const { cluster, page, open, shows } = await start();
      const { parcels } = await haltedParcels(cluster, [
        ...MANY.slice(0, 20),
        ...MANY.map((key) => `x${key}`).slice(0, 221),
      ]);
      for (const { key } of await parcels.list({ keyPrefix: 'x', limit: 221 }))
        await parcels.retry(key).catch(() => {});
      await open('');
      await page.getByRole('link', { name: /221 .*no such street/ }).click();
      await shows('.matches').toEqual(['221 matches']);
      await shows('.rows .key').toHaveLength(25);
    });

    test('while the server does not answer, a view says why it is loading, and a new filter shows no old rows', async () => {
      const { cluster, base, page, open, shows } = await start();
      await haltedParcels(cluster, MIXED);
      await open(HALTED);
      const release = await held(page, /api\/(machine|feeds)/);
      await page.getByRole('link', { name: 'Finished' }).click();
      await page.getByRole('button', { name: 'Delete all' }).waitFor({ state: 'hidden' });
      await page.locator('.rows').waitFor({ state: 'hidden' });
      await page.goto(`${base}/feeds`);
      await shows('.placeholder').toEqual(['Loading … The server has not answered yet.']);
      release();
    });

    test('a click on a state of the chart keeps what was typed into the filter', async () => {
      const { cluster, page, open, shows } = await start();
      await haltedParcels(cluster, MIXED);
      await open('/entities/parcels');
      await page.getByLabel('Key begins with').fill('x');
      await page.locator('.chart a[href*="state=sequence.book"]').click();
      await shows('.rows .key').toEqual(expect.arrayContaining(['x1']));
      await shows('.rows .key').toHaveLength(4);
    });

    test('a timeline says that it has dropped the oldest halts', async () => {
      const { cluster, open, shows } = await start();
      const { parcels } = await haltedParcels(cluster, ['x']);
      for (let round = 0; round < 11; round += 1) {
        await parcels.retry('x').catch(() => {});
        await expect.poll(() => parcels.count({ status: 'halted' })).toBe(1);
      }
      await open('/entities/parcels/x');
      await shows('.timeline .day').toEqual(['Only the last 20 halts and retries are kept here.']);
    });
  }),
);
