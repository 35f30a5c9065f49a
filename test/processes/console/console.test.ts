/** The console in Chromium, mounted behind a login. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import { type ConsoleUser, consoleHandler } from '../../../src/console/index.ts';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { sequence, step } from '../../../src/machine.ts';
import { toNode } from '../../../src/web/index.ts';
import { ADMIN } from '../../console/client.ts';
import { openMailRoom } from '../../console/mail-room.ts';
import { openPhotoQueue } from '../../console/photo-queue.ts';
import { FRAUD_ERROR, openTeaShop, type TeaShop } from '../../console/tea-shop.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import {
  accessibilityFindings,
  click,
  confirm,
  isDrawn,
  textsOf,
} from '../../support/console-page.ts';
import { describeNginx, startNginx } from '../../support/nginx.ts';
// @ts-expect-error: runs in the browser, without types.
import { overlaps } from '../../support/page-checks.mjs';

const MARKUP = '<img src=x onerror=document.title="evil">';
const LONG_KEY = `\u202eשלום/${MARKUP}${'0123456789'.repeat(80)}`;

describeBrowser('the console in a browser', () => {
  const users = new Map<string, ConsoleUser>([
    ['ada', ADMIN],
    ['bob', { id: 'bob', may: [] }],
  ]);
  /** Script errors, and whatever the content security policy has blocked. */
  const problems: string[] = [];
  const server = createServer();
  let shop: TeaShop;
  let browser: Browser;
  let origin = '';
  let isReachable = true;

  beforeAll(async () => {
    [shop, browser] = await Promise.all([openTeaShop(), openBrowser()]);
    const serve = toNode(
      consoleHandler(shop.cluster, {
        basePath: '/ops',
        user: ({ headers }) => users.get(headers.get('cookie')?.replace('user=', '') ?? ''),
        logger: { info() {}, error() {} },
      }),
    );
    server.on('request', (req, res) => (isReachable ? serve(req, res) : res.destroy()));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    await shop.block(LONG_KEY, { customer: MARKUP, provider: 'leaks' });
    await shop.misdeliver(LONG_KEY);
  });
  afterEach(async () => {
    await Promise.all(browser.contexts().map((context) => context.close()));
    expect(problems.splice(0)).toEqual([]);
  });
  afterAll(async () => {
    await browser.close();
    server.close().closeAllConnections();
    await shop.cluster.stop();
  });

  async function open(
    path: string,
    { user = 'ada', at = origin, width = 1_440, isDark = false } = {},
  ) {
    const colorScheme = isDark ? 'dark' : 'light';
    const context = await browser.newContext({ viewport: { width, height: 900 }, colorScheme });
    context.setDefaultTimeout(100_000);
    await context.addCookies([{ name: 'user', value: user, url: at }]);
    const page = await context.newPage();
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (said) => /Security Policy/.test(said.text()) && problems.push(said.text()));
    await page.goto(`${at}/ops${path}`);
    await page.waitForSelector('h1');
    return page;
  }

  test('an operator who retries a halted job chooses whether to use the stored output of its step or to call the step again', async () => {
    let isFixed = false;
    const machine = sequence()
      .step('price', ({ attempt }) => attempt)
      .done(({ price }) => (isFixed ? price : JSON.parse('')));
    const quotes = entities(shop.cluster, defineKind({ name: 'quotes', machine }));
    const jobs = await Promise.all([...'abc'].map((key) => quotes.create(key)));
    await Promise.allSettled(jobs.map((job) => job.result()));
    const page = await open('/entities/quotes/a');
    const retry = async (choice: string) => {
      await click(page, 'Retry');
      await page.locator('dialog form:invalid').waitFor();
      await page.getByLabel(choice).check();
      expect(await accessibilityFindings(page)).toEqual([]);
      await confirm(page, 'Retry');
    };
    await retry('Use the kept output');
    await page.getByRole('dialog').getByRole('alert').waitFor();
    await confirm(page, 'Close');
    isFixed = true;
    await retry('Use the kept output');
    await page.getByText('quotes/a has resumed').waitFor();
    await page.goto(`${origin}/ops/entities/quotes/b`);
    await retry('Call the step again');
    await page.getByText('quotes/b has resumed').waitFor();
    await page.goto(`${origin}/ops/entities/quotes?status=halted`);
    await click(page, 'Retry all');
    await page.getByLabel('Call the step again').check();
    await confirm(page, 'Retry 1 entity');
    await page.getByText('1 of 1 retried').waitFor();
    expect(await Promise.all(jobs.map((job) => job.result()))).toMatchObject([
      { value: 1 },
      { value: 2 },
      { value: 2 },
    ]);
  });

  test('an operator cancels a run, which either waits for its step or aborts it', async () => {
    const signals: AbortSignal[] = [];
    const machine = sequence()
      .step('write', ({ signal }) => new Promise(() => signals.push(signal)), {
        timeoutMs: 3_600_000,
      })
      .done();
    const dumps = entities(shop.cluster, defineKind({ name: 'dumps', machine }));
    const [a, b] = [await dumps.create('a'), await dumps.create('b')];
    const page = await open('/entities/dumps/a');
    for (const [choice, value] of [
      ['Wait for the step', 'write'],
      ['Abort the step', 'cancelled'],
    ] as const) {
      await click(page, 'Cancel run');
      await page.getByLabel(choice).check();
      await confirm(page, 'Cancel run');
      await page.getByRole('dialog').waitFor({ state: 'hidden' });
      expect(await a.snapshot()).toMatchObject({ value, context: { isCancelling: true } });
    }
    await page.goto(`${origin}/ops/entities/dumps?status=active`);
    await click(page, 'Cancel all');
    await page.getByLabel('Abort the step').check();
    await confirm(page, 'Cancel 1 run');
    expect(await b.result()).toEqual({ outcome: 'cancelled' });
    await expect.poll(() => signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  });

  test('an operator finds a blocked order by its customer, and unblocks it by resolving the halted charge', async () => {
    const charge = await shop.block('A109', { customer: 'hopper' });
    const page = await open('/');
    await page.keyboard.press('/');
    await page.keyboard.type('hopper');
    await page.keyboard.press('Enter');
    await expect
      .poll(() => textsOf(page, '.rows td:nth-child(2)'))
      .toEqual([`payment.charging blocked charges: ${FRAUD_ERROR}`]);
    await page.getByRole('link', { name: 'A109' }).click();
    await expect
      .poll(() => textsOf(page, '.verdict p'))
      .toEqual([`Waiting for charges/${charge}, which is halted: ${FRAUD_ERROR}`]);
    expect(page.url()).toBe(`${origin}/ops/entities/orders/A109`);

    await page.locator('.verdict a').click();
    await click(page, 'Resolve');
    const { steps = [] } = (await shop.charges.get(charge).snapshot()) ?? {};
    await expect.poll(() => textsOf(page, 'dialog code')).toEqual(steps.map(({ key }) => key));
    const button = page.getByRole('dialog').getByRole('button', { name: 'Resolve' });
    expect(await button.isDisabled()).toBe(true);
    await page.getByLabel('It succeeded').check();
    await page.getByLabel('Output').fill('{ isPaid: true }');
    await confirm(page, 'Resolve');
    await page.getByRole('alert').getByText('The output cannot be read as JSON').waitFor();
    await page.getByLabel('Output').fill('{ "isPaid": true }');
    await confirm(page, 'Resolve');
    await expect
      .poll(() => textsOf(page, '.timeline .note div'))
      .toEqual([`halted ${FRAUD_ERROR}`, 'capture resolved by ada']);

    await page.locator('.facts').getByRole('link', { name: 'orders/A109' }).click();
    await expect.poll(() => textsOf(page, '.leaf.current .name')).toEqual(['shipping']);
    await expect.poll(() => page.locator('.verdict').count()).toBe(0);
  });

  test('an operator retries the 500 entities that one outage has halted with "Retry all"', async () => {
    await shop.haltCharges(Array.from({ length: 500 }, (_, n) => `c-${n}`));
    const page = await open('/');
    const problem = page.getByRole('listitem').filter({ hasText: 'charges: 500 halted' });
    await problem.getByRole('button', { name: 'Retry all' }).click();
    await page.getByRole('heading', { name: 'Retry 500 entities' }).waitFor();
    shop.outage.isOn = false;
    await confirm(page, 'Retry 500 entities');
    await page.getByText('500 of 500 retried').waitFor();
    await page.getByText('500 went on').waitFor();
    await confirm(page, 'Close');
    await problem.waitFor({ state: 'detached' });
    // The charge with another cause was left alone.
    expect(await shop.charges.count({ status: 'halted' })).toBe(1);
    const entries = await shop.charges.get('c-499').history({ notes: true });
    expect(entries.at(-1)?.notes).toMatchObject([
      { type: 'halted' },
      { type: 'retried', by: 'ada' },
    ]);
  });

  test('the timeline and the chart of a cancelled order show its transitions, their data and who sent each event', async () => {
    const order = await shop.place('A123', { provider: 'declines' });
    await order.ask({ type: 'pay' }, { by: 'grace' });
    await shop.reaches('A123', 'declined');
    await order.ask({ type: 'cancel', reason: 'no other card' }, { by: 'support' });
    const page = await open('/entities/orders/A123', { user: 'bob' });
    await isDrawn(page);
    await expect
      .poll(() => textsOf(page, '.timeline button'))
      .toEqual([
        ...['created → reserving', 'reserveStock done → payment.open', 'pay → payment.charging'],
        ...['charge done → payment.declined', 'cancel → cancelled'],
      ]);
    await expect
      .poll(() => textsOf(page, '.leaf:is(.visited, .current) :is(.name, .seq)'))
      .toEqual([
        ...['reserving', '1', 'open', '2', 'charging', '3', 'declined', '4', 'cancelled', '5'],
      ]);
    await expect.poll(() => page.locator('.edge.taken').count()).toBe(4);

    const marked = () => page.locator('.label.marked').getAttribute('aria-label');
    await click(page, 'charge done → payment.declined');
    await expect
      .poll(() => textsOf(page, '.detail .field'))
      .toEqual(['isPaid false', 'reason insufficient funds']);
    expect(await marked()).toBe('charging to declined: charge done [else]');
    await page.getByRole('button', { name: 'cancel → cancelled' }).press('Enter');
    await expect
      .poll(() => textsOf(page, '.timeline .open :is(.by, .field)'))
      .toEqual([...['by support', 'reason no other card']]);
    // The other label of that arrow is the delay, which has not cancelled this order.
    await expect.poll(() => textsOf(page, '.label.marked text:not(.other)')).toEqual(['cancel']);
    await expect.poll(() => page.locator('main .button').count()).toBe(0);
  });

  test('revealing hidden values, discarding a dead letter, sending an event and deleting the entity each take effect', async () => {
    await shop.place('A124');
    await shop.misdeliver('A124');
    const page = await open('/entities/orders/A124');
    await click(page, 'Reveal hidden values');
    await page.getByText('hunter2-secret').waitFor();
    await click(page, 'Discard');
    await confirm(page, 'Discard 1 dead letter');
    await page.getByText('1 of 1 done').waitFor();
    expect(await shop.orders.deadLetters({ key: 'A124' })).toEqual([]);
    await page.keyboard.press('Escape');
    await click(page, 'Send event');
    await page.getByLabel('Event type').fill('cancel');
    await confirm(page, 'Send event');
    await page.getByText('Finished').waitFor();
    await click(page, 'Delete');
    await confirm(page, 'Delete');
    await page.getByText('Not found').waitFor();
  });

  test('deleting all entities with a key prefix first says how many of them are unfinished', async () => {
    for (const key of ['test-1', 'test-2', 'test-3']) await shop.place(key);
    await shop.orders.get('test-3').ask({ type: 'cancel' });
    const page = await open('/entities/orders');
    await page.getByLabel('Key begins with').fill('test-');
    await click(page, 'Apply');
    await page.getByText('3 matches').waitFor();
    await click(page, 'Delete all');
    await page.getByText('2 of them are unfinished').waitFor();
    await page.getByText('any waiting creation starts a new run').waitFor();
    await confirm(page, 'Delete 3 entities');
    await page.getByText('3 of 3 done').waitFor();
    expect(await shop.orders.get(LONG_KEY).snapshot()).toBeDefined();
  });

  test('a repair shows its plan before it changes anything', async () => {
    await shop.haltCharges(['typo'], 'leaks');
    const page = await open('/entities/charges/typo');
    await click(page, 'Repair');
    await page.getByLabel('Fields to set').fill('{ "cents": 1990 }');
    await confirm(page, 'Show plan');
    await expect
      .poll(() => textsOf(page, '.plan li'))
      .toEqual(['context.cents 990 → 1990', 'input of capture.cents 990 → 1990']);
    expect((await shop.charges.get('typo').snapshot())?.context.cents).toBe(990);
    await confirm(page, 'Repair');
    await page.getByText('Finished').waitFor();
    expect((await shop.charges.get('typo').snapshot())?.context.cents).toBe(1_990);
  });

  test('an operator can distinguish two parallel `atMostOnce` calls, and must confirm each attempt before it is repeated', async () => {
    const calls: string[] = [];
    const pay = step<void, string>(
      async ({ input, attempt }) => {
        calls.push(input);
        if (input === 'bob') await new Promise(() => {});
        if (attempt < 3) throw new Error('no response');
      },
      { atMostOnce: true, key: ({ input }) => `pay-${input}` },
    );
    const invoke = (id: string) => ({ id, src: 'pay', input: id, onDone: {} }) as const;
    const machine = setup({ actors: { pay } }).createMachine({
      invoke: [invoke('ann'), invoke('bob')],
    });
    const payouts = entities(shop.cluster, defineKind({ name: 'payouts', machine }));
    await payouts.create('p');
    const page = await open('/entities/payouts/p');
    const shows = (selector: string) => expect.poll(() => textsOf(page, selector));
    await page.getByText('The call of ann may have taken effect').waitFor();
    await expect.poll(() => textsOf(page, '.waits b')).toEqual(['pay (ann)', 'pay (bob)']);

    await click(page, 'Retry');
    await page.getByText('No result is stored for pay (bob) either').waitFor();
    await confirm(page, 'Call again');
    await expect.poll(() => page.locator('dialog input:invalid').count()).toBe(1);
    await page.getByLabel('Attempt 1 of ann has had no effect').check();
    await confirm(page, 'Call again');
    await shows('dialog [role=alert]').toEqual([expect.stringMatching(/^No step was .*"bob"/)]);
    await expect.poll(() => textsOf(page, 'dialog button')).toEqual(['Close']);
    await confirm(page, 'Close');

    await page.getByRole('button', { name: 'Resolve' }).last().click();
    await page.getByRole('heading', { name: 'Resolve pay (bob) of payouts/p' }).waitFor();
    await page.getByLabel('It succeeded').check();
    await confirm(page, 'Resolve');
    for (const attempt of [1, 2]) {
      await shows('.waits li > div:first-of-type').toEqual([
        `pay (ann) stopped after attempt ${attempt}`,
      ]);
      await page.getByText('The call of ann may have taken effect').waitFor();
      await page.reload();
      await click(page, 'Retry');
      await page.getByLabel(`Attempt ${attempt} of ann has had no effect`).check();
      await confirm(page, 'Call again');
    }
    await page.getByText('payouts/p has resumed.').waitFor();
    expect(calls).toEqual(['ann', 'bob', 'ann', 'ann']);
    await payouts.forget('p');
  });

  test('a step that succeeded before its entity halted is shown as succeeded, with its output kept', async () => {
    const bug = () => {
      throw new TypeError('no receipt');
    };
    const machine = setup({ actors: { charge: step(async () => 'r-1') } }).createMachine({
      invoke: { id: 'charge', src: 'charge', onDone: { actions: assign(bug) } },
    });
    const topups = entities(shop.cluster, defineKind({ name: 'topups', machine }));
    await topups.create('t');
    const page = await open('/entities/topups/t');
    await expect
      .poll(() => textsOf(page, '.waits li > div:first-of-type'))
      .toEqual(['charge succeeded; its output is kept']);
    await topups.forget('t');
  });

  test('the cluster view collapses the kinds that all nodes serve into a count, which a click expands', async () => {
    const page = await open('/cluster');
    await expect
      .poll(() => textsOf(page, '.kinds'))
      .toEqual([expect.stringMatching(/^\d+ kinds$/)]);
    await page.locator('.kinds summary').click();
    await expect.poll(() => textsOf(page, '.served li')).toContain('orders v1');
  });

  test('an operator pauses a limit, finds it among the problems of the overview, and resumes it', async () => {
    const { newsletters } = await openMailRoom(shop.cluster);
    const page = await open('/limits');
    await page.getByText('up to 4 at once on each node').waitFor();
    await click(page, 'Pause mail');
    await page.getByLabel('Minutes').fill('30');
    await confirm(page, 'Pause');
    await page.getByText(/\d+ min left/).waitFor();
    const newsletter = await newsletters.create('n');
    await page.getByRole('link', { name: 'Overview' }).click();
    await page.getByRole('link', { name: /^the limit mail is paused .*, by ada;/ }).click();
    await click(page, 'Resume mail');
    await confirm(page, 'Resume');
    await newsletter.result();
    await page.getByRole('button', { name: 'Pause mail' }).waitFor();
    await expect.poll(() => textsOf(page, 'td .badge')).not.toContain('Paused');
  });

  test('the filters of a list are part of the URL, so they survive a reload', async () => {
    const page = await open('/entities/orders');
    await page.getByLabel('Value of the field').fill(MARKUP);
    await click(page, 'Apply');
    await page.getByRole('link', { name: /^payment › charging/ }).click();
    await page.reload();
    await expect.poll(() => page.locator('.rows .key').count()).toBe(1);
    await expect.poll(() => page.getByLabel('Value of the field').inputValue()).toBe(MARKUP);
    await expect
      .poll(() => page.getByLabel('State', { exact: true }).inputValue())
      .toBe('order.payment.charging');
  });

  test.each([
    { width: 1_440, isDark: false },
    { width: 400, isDark: true },
  ])(
    'each view fits $width pixels, escapes markup in user data, and passes the accessibility checks of axe',
    async (screen) => {
      const page = await open('/', screen);
      const order = `/entities/orders/${encodeURIComponent(LONG_KEY)}`;
      const lists = ['/entities/orders', '/dead-letters', '/feeds', '/limits'];
      const paths = ['/', ...lists, '/cluster', order];
      for (const path of paths) {
        await page.goto(`${origin}/ops${path}`);
        await isDrawn(page);
        expect(await page.evaluate(overlaps), path).toEqual({ covered: [], cut: [], sideways: 0 });
        expect(await accessibilityFindings(page), path).toEqual([]);
        await expect.poll(() => page.locator('img').count()).toBe(0);
        await expect.poll(() => page.textContent('body')).not.toContain('\u202e');
      }
      await expect
        .poll(() => textsOf(page, '[aria-label=Context] .field'))
        .toEqual(
          expect.arrayContaining([
            `customer ${MARKUP}`,
            '0 sku sencha-250 quantity 3 cents 1290 isGift false',
            'password hidden',
          ]),
        );
      await click(page, 'Send event');
      expect(await accessibilityFindings(page)).toEqual([]);
    },
  );

  test('the view stays visible as out of date when the connection is lost, and is cleared when the session ends', async () => {
    users.set('cy', { id: 'cy', may: [] });
    const page = await open('/feeds', { user: 'cy' });
    isReachable = false;
    await page.getByText('This view is out of date').waitFor();
    await expect.poll(() => textsOf(page, 'td b')).toEqual(['invoices']);
    isReachable = true;
    await page.getByText('Live, read-only', { exact: true }).waitFor();
    users.delete('cy');
    await page.getByText('Your session has ended').waitFor();
    await expect.poll(() => page.textContent('body')).not.toMatch(/invoices|orders/);
  });

  describeNginx('behind nginx', () => {
    test('with a public host name, the console opens and deletes an entity whose key contains a slash', async () => {
      await shop.place('eu/17');
      const at = await startNginx(`server {
        listen 80;
        location /ops { proxy_pass ${origin}; proxy_set_header Host shop.example; }
      }`);
      const page = await open('/entities/orders/eu%2F17', { at });
      await click(page, 'Delete');
      await confirm(page, 'Delete');
      await page.getByText('Not found').waitFor();
      expect(await shop.orders.get('eu/17').snapshot()).toBeUndefined();
    });
  });

  test('the view of a job queue passes the accessibility checks in the light and dark themes, with and without a worker', async () => {
    const photos = await openPhotoQueue(shop.cluster);
    const pages = [
      await open('/entities/photos'),
      await open('/entities/photos', { isDark: true }),
    ];
    for (const page of pages) {
      await expect
        .poll(() => textsOf(page, '.queue > div'))
        .toEqual(['Queued 1', 'Running 1', 'Delayed 1', 'Halted 0', 'Failed 1']);
      await expect.poll(() => page.getByText('<b>bad header</b>').count()).toBe(2);
      await expect
        .poll(() => textsOf(page, '.rows .badge + time'))
        .toEqual([expect.stringMatching(/in \d/)]);
      await page.getByText('forgetAfterMs has deleted them').waitFor();
      await page.getByText('Not all counted: done, which forgetSoonerMs deletes').waitFor();
      await isDrawn(page);
      expect(await accessibilityFindings(page)).toEqual([]);
      await page.getByRole('link', { name: '1 running' }).click();
      await expect.poll(() => textsOf(page, '.rows .key')).toEqual(['running']);
    }
    await photos.stop();
    for (const page of pages) {
      await page.getByText('Interrupted').waitFor();
      expect(await accessibilityFindings(page)).toEqual([]);
    }
  });
});
