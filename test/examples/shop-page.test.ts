/** The page of examples/shop in Chromium. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { HttpError, listen } from '../../examples/shop/http.ts';
import { ROOT } from '../package/packed.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import { newFile } from '../support/sqlite.ts';
import { AN_HOUR_LATER, doubleClick, failNext, picture } from './pages.ts';

const button = (page: Page, name: string) =>
  page.getByRole('button', { name, exact: true }).first();
const click = (page: Page, name: string) => button(page, name).click();
const texts = (page: Page, selector: string) => page.locator(selector).allInnerTexts();
const shows = (page: Page, selector: string, ...expected: string[]) =>
  expect.poll(() => texts(page, selector)).toEqual(expected);
const NOTICES = '[role=alert], [role=status]';
const RECEIVED = 'We have received your order. View it';
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true };

function refund(page: Page) {
  page.once('dialog', (dialog) => dialog.accept());
  return click(page, 'Cancel and refund');
}

/** The next order reaches the shop, but the page gets a timeout in place of its confirmation. */
function loseConfirmation(page: Page) {
  const json = { error: { reason: 'timeout', delivered: 'maybe' } };
  return page.route(
    '**/create',
    (route) => route.fetch().then(() => route.fulfill({ status: 408, json })),
    { times: 1 },
  );
}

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
  const visit = async (query = '', device = {}) => {
    const page = await browser.newPage(device);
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
    await refund(second);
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
    await expect.poll(() => texts(first, '.link')).toEqual(['Offline']);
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

  test('a second tap on Pay that hits the refund only asks, and a refusal keeps the order paid', async () => {
    const { visit, place } = await startShop();
    await place('o-1');
    const page = await visit('', PHONE);
    const sent: unknown[] = [];
    page.on('request', (request) => {
      if (request.url().endsWith('/ask')) sent.push(request.postDataJSON().event.type);
    });
    const questions: string[] = [];
    page.on('dialog', (dialog) => dialog.dismiss().then(() => questions.push(dialog.message())));
    await button(page, 'Pay').tap();
    await button(page, 'Cancel and refund').tap();
    await expect.poll(() => questions).toEqual(['Cancel this paid order, and give up its seats?']);
    await shows(page, '.ticket :is(output, button:enabled)', 'Paid', 'Cancel and refund');
    expect(sent).toEqual(['pay']);
  });

  test('after an order whose confirmation was lost has appeared, an equal order is placed too', async () => {
    const page = await (await startShop()).visit();
    await loseConfirmation(page);
    await click(page, 'Order 2 seats');
    await click(page, 'Pay');
    await shows(page, `${NOTICES}, .ticket output`, RECEIVED, 'Paid');
    await click(page, '2');
    await click(page, 'Order 2 seats');
    await shows(page, `${NOTICES}, .ticket output`, RECEIVED, 'Reserved', 'Paid');
  });

  test.each([
    ['repeats it', '2', RECEIVED],
    ['changes it', '3', 'Your earlier order has arrived, so this one was not placed.'],
  ])(
    'an order whose confirmation was lost is placed once, if the customer %s while the stream is down',
    async (_, seats, notice) => {
      const { shop, start, visit } = await startShop();
      const page = await visit();
      await button(page, 'Order 2 seats').waitFor();
      await page.route('**/watch*', (route) => route.abort());
      shop.child.kill('SIGTERM');
      await shop.exit();
      await start();
      await loseConfirmation(page);
      await click(page, 'Order 2 seats');
      await shows(page, '.show [role]', 'No confirmation came. A retry cannot order twice.');
      await click(page, seats);
      const answered = page.waitForResponse('**/create');
      await click(page, `Order ${seats} seats`);
      await answered;
      await page.unrouteAll();
      await button(page, 'Choose seats').waitFor();
      await shows(page, `${NOTICES}, .ticket h3`, notice, '2 seats €48.00');
      await picture(page, `shop-repeated-${seats}`);
      await click(page, '1');
      await click(page, 'Order 1 seat');
      await shows(page, `${NOTICES}, .ticket h3`, RECEIVED, '1 seat €24.00', '2 seats €48.00');
    },
  );

  test('on a phone, the confirmation of an order is in view, and the focus follows the order', async () => {
    const page = await (await startShop()).visit('', { viewport: { width: 390, height: 600 } });
    await button(page, 'Order 2 seats').press('Enter');
    await shows(page, ':focus', RECEIVED);
    const isInView = `(({ top, bottom }) => top >= 0 && bottom <= innerHeight + 1)(
      document.activeElement.getBoundingClientRect())`;
    await expect.poll(() => page.evaluate(isInView)).toBe(true);
    await shows(page, '.ticket output', 'Reserved');
    await picture(page, 'shop-ordered');
    for (const key of ['Tab', 'Enter', 'Tab']) await page.keyboard.press(key);
    await shows(page, ':focus', 'Pay');
    await page.keyboard.press('Enter');
    await shows(page, '.ticket:focus output', 'Paid');
  });

  test('the form says why it cannot order, and reports a failure without its internal reason', async () => {
    const { visit, place } = await startShop();
    const page = await visit('?user=ben');
    await failNext(page, 'create', 'timeout', 'no');
    await click(page, 'Order 2 seats');
    await shows(page, NOTICES, 'Your order was not placed. Please try again.');
    for (const key of ['a', 'b', 'c', 'd', 'e']) await place(key, 19);
    await shows(page, 'form :disabled', 'Only 1 seat left');
    await picture(page, 'shop-one-seat-left');
    await place('last');
    await shows(page, 'form :disabled', 'Sold out');
  });

  test('an order that was not paid in time says that it has expired', async () => {
    const { shop, start, visit, place } = await startShop();
    await place('o-1');
    const page = await visit();
    await shows(page, '.ticket output', 'Reserved');
    shop.child.kill('SIGTERM');
    await shop.exit();
    await start(AN_HOUR_LATER);
    const problem = 'The reservation has run out, and you were not charged.';
    await shows(page, `${NOTICES}, .ticket output`, 'Expired', problem);
    await picture(page, 'shop-expired');
  });

  test('a refund that the provider refuses says that staff will finish it', async () => {
    const provider = await listen(0, {
      'POST /charge': async () => {
        const body = JSON.stringify({ id: 'p-1', order: 'o-1', ok: true });
        await fetch(`${url}/webhook`, { method: 'POST', headers: { 'x-user': 'provider' }, body });
      },
      'POST /refund': () => Promise.reject(new HttpError(402, 'refused')),
    });
    onTestFinished(() => provider.close());
    const { url, visit, place } = await startShop([], { PROVIDER_URL: provider.url });
    await place('o-1');
    const page = await visit();
    await click(page, 'Pay');
    await refund(page);
    const note =
      'Your refund is not complete yet. If it is held up, our staff will finish it for you.';
    await shows(page, '.refund, .ticket output', 'Refunding', note);
    await picture(page, 'shop-refund-refused');
  });

  test('an older page whose orders were erased does not say that there are no orders at all', async () => {
    const { url, visit, place } = await startShop();
    await place('first');
    const page = await visit();
    await click(page, 'Cancel');
    for (let count = 0; count < 10; count++) await place(`later-${count}`);
    await click(page, 'Older orders');
    await shows(page, '.ticket output', 'Cancelled');
    const erase = { method: 'DELETE', headers: { 'x-user': 'admin' } };
    await fetch(`${url}/admin/customers/ann/orders`, erase);
    await shows(page, '.empty', 'There are no older orders.');
    await picture(page, 'shop-no-older-orders');
  });

  test('a lost race is not shown as a failure, and an unconfirmed click is shown until the order changes', async () => {
    const { visit, place } = await startShop();
    await place('o-1');
    const [page, other] = [await visit(), await visit()];
    await failNext(page, 'ask', 'forbidden', 'no');
    await click(page, 'Pay');
    await shows(page, NOTICES, 'That has failed. Please try again.');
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

  test('a page with an invalid name keeps its explanation, and sends no further requests', async () => {
    const { url, browser } = await startShop();
    const page = await browser.newPage();
    await page.clock.install();
    await page.goto(`${url}/?user=José`);
    const alert = await page.getByRole('alert').elementHandle();
    await page.evaluate('window.requests = 0; window.fetch = async () => void requests++; 0');
    await page.clock.runFor(60_000);
    await expect.poll(() => alert?.isVisible()).toBe(true);
    await expect.poll(() => page.evaluate('requests')).toBe(0);
  });
});
