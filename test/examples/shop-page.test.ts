/** The page of examples/shop in Chromium. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { HttpError, listen } from '../../examples/shop/http.ts';
import { ROOT } from '../package/packed.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import { newFile } from '../support/sqlite.ts';
import { doubleClick, failNext, picture } from './pages.ts';

const button = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).first();
const click = (page: Page, name: string) => button(page, name).click();
const texts = (page: Page, selector: string) => page.locator(selector).allInnerTexts();
const shows = (page: Page, selector: string, ...expected: string[]) =>
  expect.poll(() => texts(page, selector)).toEqual(expected);
const NOTICES = '[role=alert], [role=status]';

async function startShop(flags: string[] = [], variables: object = {}) {
  const ports = { PORT: `${await freePort()}`, CLUSTER_PORT: `${await freePort()}` };
  const [file, url] = [newFile(), `http://127.0.0.1:${ports.PORT}`];
  const start = async (more: string[] = []) => {
    const args = [...more, '--import', 'tsx', 'examples/shop/main.ts', file];
    const env = { ...process.env, ...ports, ...variables };
    const program = new Program(args, { cwd: ROOT, env });
    onTestFinished(() => program.dispose());
    await program.until(/The shop is open/);
    return program;
  };
  const [shop, browser] = [await start(flags), await openBrowser()];
  onTestFinished(() => browser.close());
  const visit = async (query = '') => {
    const page = await browser.newPage();
    page.setDefaultTimeout(60_000);
    await page.goto(`${url}/${query}`);
    return page;
  };
  /** Places an order of Ann's from another device. */
  const place = async (key: string, seats = 1) => {
    const body = JSON.stringify({ show: 'premiere', seats });
    const request = { method: 'PUT', headers: { 'x-user': 'ann' }, body };
    expect((await fetch(`${url}/orders/${key}`, request)).status).toBe(204);
  };
  return { shop, url, browser, start, visit, place };
}

describeBrowser('the page of the shop', () => {
  test('an order placed in one tab shows its countdown in both tabs, and can be paid in the other', async () => {
    const { shop, url, browser } = await startShop();

    const profile = await browser.newContext({ viewport: { width: 1_100, height: 720 } });
    const origins = new Set<string>();
    const errors: unknown[] = [];
    profile.setDefaultTimeout(60_000);
    profile.on('request', (request) => origins.add(new URL(request.url()).origin));
    profile.on('weberror', (error) => errors.push(error.error()));
    const open = async (query = '') => {
      const page = await profile.newPage();
      await page.goto(`${url}/${query}`);
      await page.getByText('No orders yet').waitFor();
      return page;
    };
    const [first, second, ben] = [await open(), await open(), await open('?user=ben')];
    const allShow = async (states: readonly string[], seats: string) => {
      for (const page of [first, second]) {
        await expect.poll(() => texts(page, '.ticket output')).toEqual(states);
      }
      const legend = async () => (await texts(ben, '.legend li')).map((text) => text.trim());
      await expect.poll(async () => (await legend()).join(', ')).toBe(seats);
    };

    await click(first, '6');
    await first.getByLabel('Programme book').check();
    await first.getByLabel('Cast recording').check();
    await click(first, 'Order 6 seats');
    await allShow(['Reserved'], '90 free, 6 held, 0 sold');
    expect(await texts(second, '.ticket h3')).toEqual(['6 seats €185.00']);
    for (const page of [first, second]) {
      const [before = ''] = await texts(page, 'time');
      expect(before).toMatch(/^1[345]:\d\d$/);
      await expect.poll(async () => ((await texts(page, 'time'))[0] ?? before) < before).toBe(true);
    }

    await click(second, 'Pay');
    await allShow(['Paid'], '90 free, 0 held, 6 sold');
    expect(await texts(first, '.ticket :is(button, time)')).toEqual(['Cancel and refund']);
    await expect.poll(() => texts(first, '.shipment em')).toEqual(['Shipped', 'Being prepared']);
    await click(second, 'Order 2 seats');
    await allShow(['Reserved', 'Paid'], '88 free, 2 held, 6 sold');
    await picture(first, 'shop-paid-and-reserved');
    await second.setViewportSize({ width: 380, height: 720 });
    expect(await second.evaluate('document.documentElement.scrollWidth')).toBe(380);
    await click(first, 'Cancel');
    await click(second, 'Cancel and refund');
    await allShow(['Cancelled', 'Refunded'], '96 free, 0 held, 0 sold');
    expect(await texts(first, '.shipment em, .refund')).toEqual([
      'Shipped',
      'Cancelled',
      '€176.00 refunded',
    ]);
    expect(await texts(ben, '.ticket')).toEqual([]);

    // Open pages do not keep the shop from stopping, and show that it is offline.
    shop.child.kill('SIGTERM');
    expect(await shop.exit(), shop.log).toBe(0);
    await expect.poll(() => texts(first, '.link')).toEqual(['offline']);
    await picture(ben, 'shop-offline');
    expect([shop.stderr, errors, [...origins]]).toEqual(['', [], [url]]);
  });

  test('a double click places one order, and a double click on Pay does not refund it', async () => {
    const page = await (await startShop()).visit();
    const sent: unknown[] = [];
    page.on('request', (request) => {
      if (/(ask|create)$/.test(request.url()))
        sent.push(request.postDataJSON().event?.type ?? 'create');
    });
    await doubleClick(button(page, 'Order 2 seats'), () =>
      shows(page, '.ticket output', 'Reserved'),
    );
    await doubleClick(button(page, 'Pay'), async () => {
      await shows(page, '.ticket output', 'Paid');
      await button(page, 'Cancel and refund').hover();
    });
    await click(page, '1');
    await click(page, 'Order 1 seat');
    await shows(page, '.ticket output', 'Reserved', 'Paid');
    expect(sent).toEqual(['create', 'pay', 'create']);
  });

  test('an order whose confirmation was lost is placed once, although the customer repeats it', async () => {
    const page = await (await startShop()).visit();
    const json = { error: { reason: 'timeout', delivered: 'maybe' } };
    await page.route(
      '**/create',
      (route) => route.fetch().then(() => route.fulfill({ status: 408, json })),
      { times: 1 },
    );
    await click(page, 'Order 2 seats');
    await shows(page, NOTICES, 'No confirmation came. A retry cannot order twice.');
    await click(page, 'Order 2 seats');
    await shows(page, NOTICES);
    await click(page, '1');
    await click(page, 'Order 1 seat');
    await shows(page, '.ticket h3', '1 seat €24.00', '2 seats €48.00');
  });

  test('a lost race is not shown as a failure, and an unconfirmed click is shown until the order changes', async () => {
    const { visit, place } = await startShop();
    await place('o-1');
    const [page, other] = [await visit(), await visit()];
    await failNext(page, 'ask', 'forbidden', 'no');
    await click(page, 'Pay');
    await shows(page, NOTICES, 'That has failed: forbidden');
    await failNext(page, 'ask', 'refused', 'no');
    await click(page, 'Pay');
    await shows(page, `${NOTICES}, .ticket button:enabled`, 'Pay', 'Cancel');
    await failNext(page, 'ask', 'timeout', 'maybe');
    await click(page, 'Pay');
    await shows(page, NOTICES, 'Your click is not confirmed yet.');
    await click(other, 'Pay');
    await shows(page, `${NOTICES}, .ticket output`, 'Paid');
  });

  test('orders from another device appear, and a paid ticket stays reachable behind newer orders', async () => {
    const { visit, place } = await startShop();
    const page = await visit();
    await page.getByText('No orders yet').waitFor();
    await place('first');
    await click(page, 'Pay');
    await shows(page, '.ticket output', 'Paid');
    for (let count = 0; count < 10; count++) await place(`later-${count}`);
    await click(page, 'Older orders');
    await shows(page, '.ticket :is(output, code)', 'Paid', 'first');
    await picture(page, 'shop-older-orders');
    await click(page, 'Newest orders');
    await expect.poll(() => page.locator('.ticket').count()).toBe(10);
  });

  test('a declined card is reported, and the order can be paid again', async () => {
    const { visit, place } = await startShop();
    await place('o-declined');
    const page = await visit();
    await click(page, 'Pay');
    await shows(page, `${NOTICES}, .ticket output`, 'Reserved', 'Your card was declined.');
    await picture(page, 'shop-declined');
    await click(page, 'Pay');
    await shows(page, `${NOTICES}, .ticket output`, 'Paid');
  });

  test('a charge that the provider refuses is shown as not paid, and not as refunded', async () => {
    const provider = await listen(0, {
      'POST /charge': () => Promise.reject(new HttpError(402, 'refused')),
      'POST /refund': async () => {},
    });
    onTestFinished(() => provider.close());
    const { visit, place } = await startShop([], { PROVIDER_URL: provider.url });
    await place('o-1');
    const page = await visit();
    await click(page, 'Pay');
    const problem = 'The payment has failed. If any money was taken, you get it back.';
    await shows(page, `${NOTICES}, .refund, .ticket output`, 'Not paid', problem);
    await picture(page, 'shop-charge-refused');
  });

  test('an order is paid after a restart, if the shop was killed between the charge and its webhook', async () => {
    const loseWebhooks = `const { fetch } = globalThis;
      globalThis.fetch = (url, request) =>
        String(url).endsWith('/webhook') ? Promise.reject(console.log('lost')) : fetch(url, request);`;
    const preload = `data:text/javascript,${encodeURIComponent(loseWebhooks)}`;
    const { shop, start, visit, place } = await startShop(['--import', preload]);
    await place('o-1');
    const page = await visit();
    await click(page, 'Pay');
    await shop.until(/(lost\n){3}/);
    shop.child.kill('SIGKILL');
    await shop.exit();
    await start();
    await shows(page, '.ticket output', 'Paid');
  });

  test('a user whose name has a capital letter can order, and an invalid name is explained', async () => {
    const { visit } = await startShop();
    const ben = await visit('?user=Ben');
    await click(ben, 'Order 2 seats');
    await shows(ben, '.ticket output', 'Reserved');
    const invalid = await visit('?user=Łucja');
    await shows(
      invalid,
      NOTICES,
      'The name after ?user= may contain only A to Z, digits, - and _.',
    );
    await picture(invalid, 'shop-invalid-name');
  });
});
