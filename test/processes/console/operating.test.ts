/** In Chromium: what the console's tables, dialogs and messages claim is what has happened. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { setup } from 'xstate';
import { consoleHandler } from '../../../src/console/index.ts';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { askEntity, sequence, step } from '../../../src/machine.ts';
import { toNode } from '../../../src/web/index.ts';
import { ADMIN } from '../../console/client.ts';
import { openPhotoQueue } from '../../console/photo-queue.ts';
import { FRAUD_ERROR, openTeaShop, type TeaShop } from '../../console/tea-shop.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { click, confirm, isDrawn, textsOf } from '../../support/console-page.ts';

describeBrowser('operating entities in the console', () => {
  const scriptErrors: string[] = [];
  let browser: Browser;
  let shop: TeaShop;
  let server: ReturnType<typeof createServer>;
  let base = '';

  beforeAll(async () => {
    browser = await openBrowser();
  });
  beforeEach(async () => {
    shop = await openTeaShop();
    const options = { basePath: '/ops', user: () => ADMIN, logger: { info() {}, error() {} } };
    server = createServer(toNode(consoleHandler(shop.cluster, options)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    base = `http://127.0.0.1:${(server.address() as AddressInfo).port}/ops`;
  });
  afterEach(async () => {
    await Promise.all(browser.contexts().map((context) => context.close()));
    server.close().closeAllConnections();
    await shop.cluster.stop();
    expect(scriptErrors.splice(0)).toEqual([]);
  });
  afterAll(() => browser.close());

  async function open(path: string): Promise<Page> {
    const page = await browser.newPage({ viewport: { width: 1_280, height: 800 } });
    page.setDefaultTimeout(100_000);
    page.on('pageerror', (error) => scriptErrors.push(String(error)));
    await page.goto(base + path);
    await isDrawn(page);
    return page;
  }

  const shows = (page: Page, selector: string) => expect.poll(() => textsOf(page, selector));
  const evaluates = (page: Page, code: string) => expect.poll(() => page.evaluate(code));

  describe('the filters of a table', () => {
    beforeEach(async () => {
      for (const key of ['eu-1', 'eu-2', 'us-1']) await shop.place(key, { customer: 'grace' });
      await shop.place('eu-3', { customer: 'hopper' });
    });

    test('Enter applies all inputs, and keeps the order and the focus', async () => {
      const page = await open('/entities/orders?sort=@key&descending=1');
      await page.getByLabel('Value of the field').fill('grace');
      await page.getByLabel('Key begins with').fill('eu-');
      await page.keyboard.press('Enter');
      await shows(page, '.rows .key').toEqual(['eu-2', 'eu-1']);
      await evaluates(page, 'document.activeElement.name').toBe('prefix');
      await click(page, 'Delete all');
      await shows(page, 'dialog h2').toEqual(['Delete 2 entities']);
    });

    test('while an input is not applied, no action on all rows is offered, and any control applies it', async () => {
      const page = await open('/entities/orders?status=active');
      await page.getByLabel('Value of the field').fill('hopper');
      await shows(page, '.list .card-head').toEqual(['Entities The filters are not applied yet']);
      await page.getByLabel('Order', { exact: true }).selectOption('-@key');
      await shows(page, '.rows .key').toEqual(['eu-3']);
      await shows(page, '.list .card-head').toEqual([
        'Entities Run all now Send to all Delete all',
      ]);
    });

    test('after Back, the inputs show the filters of that address', async () => {
      const page = await open('/entities/orders?prefix=eu');
      await page.getByLabel('Key begins with').fill('us');
      await page.keyboard.press('Enter');
      await shows(page, '.rows .key').toEqual(['us-1']);
      await page.goBack();
      await expect.poll(() => page.getByLabel('Key begins with').inputValue()).toBe('eu');
    });

    test('a value without a field in the URL is not shown, and does not offer to delete all', async () => {
      const page = await open('/entities/orders?value=grace');
      await shows(page, '.rows .key').toEqual(['eu-1', 'eu-2', 'eu-3', 'us-1']);
      await expect.poll(() => page.getByLabel('Value of the field').inputValue()).toBe('');
      await shows(page, '.list .card-head').toEqual(['Entities']);
    });

    test('a filter by error shows the status that it implies', async () => {
      const page = await open('/entities/orders?cause=503');
      await shows(page, '.segments [aria-current=true]').toEqual(['Halted']);
    });

    test('spaces around a typed value are removed', async () => {
      const page = await open('/entities/orders');
      await page.getByLabel('Value of the field').fill('hopper ');
      await page.keyboard.press('Enter');
      await shows(page, '.rows .key').toEqual(['eu-3']);
      await expect.poll(() => page.getByLabel('Value of the field').inputValue()).toBe('hopper');
    });

    test('a field that is not an index is answered with its path in the context', async () => {
      const page = await open('/entities/orders?field=provider&value=up');
      await shows(page, '.list .empty p').toEqual([
        'This kind has no index "provider". To filter by a field of the context, enter "context.provider". The indexes are: customer.',
      ]);
    });
  });

  describe('blocked entities', () => {
    test('are counted beside the halted ones, and their link lists them from all states, and no others', async () => {
      await shop.haltCharges(['c']);
      const fail = step(() => Promise.reject(new Error('no receipt')), { retries: 0 });
      const ask = askEntity('charges', 'cancel');
      const asking = {
        invoke: { src: 'ask', input: { key: 'c', payload: {} } },
      } as const;
      const machine = setup({ actors: { ask, fail } }).createMachine({
        initial: 'open',
        states: {
          open: { on: { void: 'voiding', refund: 'refunding', fail: 'failing' } },
          voiding: asking,
          refunding: asking,
          failing: { invoke: { src: 'fail' } },
        },
      });
      const claims = entities(shop.cluster, defineKind({ name: 'claims', machine }));
      await claims.create('open');
      for (const type of ['void', 'refund', 'fail'])
        await (await claims.create(type)).ask({ type });
      const page = await open('/');
      await shows(page, '[aria-label=claims] .badge').toEqual(['1 halted', '2 blocked']);
      await page.getByRole('link', { name: '2 blocked', exact: true }).click();
      await shows(page, '.rows .key').toEqual(['refund', 'void']);
      await shows(page, '.segments [aria-current=true]').toEqual(['Blocked']);
    });

    test('can be paged through and filtered, and an action on all of them spares the others', async () => {
      await shop.place('healthy', { customer: 'hopper' });
      await Promise.all(Array.from({ length: 26 }, (_, n) => shop.block(`o-${n + 10}`)));
      await shop.block('p', { customer: 'hopper' });
      const page = await open('/entities/orders');
      await page.getByRole('link', { name: '27 blocked' }).click();
      await shows(page, '.matches').toEqual(['27 matches']);
      await page.getByRole('link', { name: 'Next page' }).click();
      await shows(page, '.rows .key').toEqual(['o-35', 'p']);
      for (const [filter, keys] of [
        ['field=customer&value=hopper', ['p']],
        ['prefix=o-3&descending=1', ['o-35', 'o-34', 'o-33', 'o-32', 'o-31', 'o-30']],
        ['state=order.payment.open', []],
        ['older=3600000', []],
      ] as const) {
        await page.goto(`${base}/entities/orders?status=blocked&${filter}`);
        await isDrawn(page);
        await shows(page, '.rows .key').toEqual(keys);
      }
      await page.goto(`${base}/entities/orders?status=blocked`);
      await click(page, 'Delete all');
      await confirm(page, 'Delete 27 entities');
      await page.getByText('27 of 27 done').waitFor();
      expect((await shop.orders.list()).map(({ key }) => key)).toEqual(['healthy']);
    });
  });

  test('"Next page" shows its first row, and Back returns to the previous scroll position', async () => {
    await Promise.all(Array.from({ length: 60 }, (_, n) => shop.place(`o-${n + 10}`)));
    const page = await open('/entities/orders');
    const isInView = (row: string) => `(({ top, bottom }) => top >= 0 && bottom <= innerHeight)(
      document.querySelector('.rows tbody tr:${row}-child')?.getBoundingClientRect() ?? {})`;
    await page.getByRole('link', { name: 'Next page' }).click();
    await shows(page, 'tr:first-child .key').toEqual(['o-35']);
    await evaluates(page, isInView('first')).toBe(true);
    await evaluates(page, 'document.activeElement.tagName').toBe('TABLE');

    await page.getByRole('link', { name: 'o-59' }).click();
    await shows(page, 'h1').toEqual(['o-59']);
    for (const last of ['o-59', 'o-34']) {
      await page.goBack();
      await shows(page, 'tr:last-child .key').toEqual([last]);
      await evaluates(page, isInView('last')).toBe(true);
    }
  });

  test('at 1280 by 800, the rows of a queue with problems are visible without scrolling', async () => {
    await openPhotoQueue(shop.cluster);
    const page = await open('/entities/photos');
    await page.locator('.problems').waitFor();
    const last = "document.querySelector('.rows tbody tr:last-child').getBoundingClientRect()";
    await evaluates(page, `${last}.bottom <= innerHeight`).toBe(true);
  });

  test('while the server does not answer, the view is marked as out of date', async () => {
    const page = await open('/feeds');
    const isBack = Promise.withResolvers<void>();
    await page.route(/api\/feeds/, (route) => isBack.promise.then(() => route.continue()));
    await shows(page, '.banner').toEqual([
      'This view is out of date. The server has not answered yet.',
    ]);
    await shows(page, '.account small').toEqual(['Not live']);
    isBack.resolve();
    await shows(page, '.account small, .banner').toEqual(['Live']);
  });

  describe('a retry', () => {
    /** Fails after the reply to the retry, as a call over a network does. */
    const callProvider = () =>
      new Promise<never>((_, reject) => setTimeout(reject, 50, new Error('no route')));

    test('whose step fails again says that the entity has halted again', async () => {
      const machine = setup({ actors: { book: step(callProvider, { retries: 0 }) } }).createMachine(
        {
          invoke: { src: 'book' },
        },
      );
      await entities(shop.cluster, defineKind({ name: 'bookings', machine })).create('b');
      const page = await open('/entities/bookings/b');
      await click(page, 'Retry');
      await confirm(page, 'Retry');
      await shows(page, 'dialog [role=alert]').toEqual([
        'bookings/b has resumed. The entity has halted again: no route',
      ]);
      await shows(page, '.notice').toEqual(['']);
    });

    test('of a failed job whose step fails again says so', async () => {
      const machine = sequence()
        .step('book', callProvider, { retries: 0, mayFail: 'always' })
        .done();
      await entities(shop.cluster, defineKind({ name: 'bookings', machine })).create('b');
      const page = await open('/entities/bookings/b');
      await click(page, 'Retry');
      await confirm(page, 'Retry');
      await shows(page, 'dialog [role=alert]').toEqual([
        'bookings/b has resumed. It has failed again. Its page shows the new error.',
      ]);
    });

    test('does not ask about a kept output if there is none', async () => {
      await shop.block('a');
      const page = await open('/entities/orders/a');
      await click(page, 'Retry');
      await shows(page, 'dialog .callout, dialog legend').toEqual([FRAUD_ERROR]);
      await page.goto(`${base}/entities/charges?status=halted`);
      await click(page, 'Retry all');
      await shows(page, 'dialog h2, dialog legend').toEqual(['Retry 1 entity']);
    });
  });

  test('deleting a child warns that its parent waits, and the halted parent offers to resolve it', async () => {
    const charge = await shop.block('a');
    const page = await open(`/entities/charges/${charge}`);
    await click(page, 'Delete');
    await shows(page, 'dialog .callout').toEqual([
      expect.stringMatching(/^Its parent orders\/a waits for it\. The parent will get an error/),
    ]);
    await confirm(page, 'Delete');
    await page.getByText('Not found').waitFor();

    await page.goto(`${base}/entities/orders/a`);
    await shows(page, '.verdict > :is(p, button)').toEqual([
      `Halted, because charges/${charge} was deleted while this entity waited for it. A retry would halt again. To continue, resolve charge with the outcome that it should have had.`,
      'Resolve',
    ]);
    await click(page, 'Resolve');
    await page.getByLabel('It succeeded').check();
    await page.getByLabel('Output').fill('{ "isPaid": false }');
    await confirm(page, 'Resolve');
    await shows(page, '.leaf.current .name').toEqual(['declined']);
  });

  test('deleting a child that has finished does not warn', async () => {
    const charge = await shop.block('a');
    shop.outage.isOn = false;
    await shop.charges.retry(charge);
    await shop.reaches('a', 'shipping');
    const page = await open(`/entities/charges/${charge}`);
    await click(page, 'Delete');
    await shows(page, 'dialog :is(h2, .callout)').toEqual([`Delete charges/${charge}`]);
  });

  test.each([
    ['Peers', 'No peers A peer is a link to another node, and this cluster has only one node.'],
    ['Seeds', 'No seeds No node is using an address from the option seeds.'],
  ])('on a single node, "%s" says why there are none', async (name, text) => {
    const page = await open('/cluster');
    await page.getByRole('link', { name }).click();
    await shows(page, '.empty').toEqual([text]);
  });
});
