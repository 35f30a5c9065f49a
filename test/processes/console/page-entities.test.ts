/**
 * The page in a browser, with 100,000 orders in a chart of 70 states while their provider is down.
 * With `PAGE_SHOTS=folder` it saves screenshots there.
 */
import { fileURLToPath } from 'node:url';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fromPromise, setup } from 'xstate';
import { shardOf } from '../../../src/durable/entity/kind/shard-of.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { createCluster } from '../../../src/index.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { isDrawn, textsOf } from '../../support/console-page.ts';
import { freePort } from '../../support/free-port.ts';
// @ts-expect-error: runs in the browser, without types.
import { overlaps } from '../../support/page-checks.mjs';
import { Program } from '../../support/program.ts';
import { until } from '../../support/until.ts';

const PROGRAM = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const LONG_KEY = `\u202eשלום${'0123456789'.repeat(90)}`;
const ORDERS = 'entities/orders';

const PHASES = ['stock', 'packing', 'customs', 'transit', 'delivery', 'returns', 'refund', 'books'];
const STEPS = ['asked', 'queued', 'begun', 'checked', 'approved', 'noted', 'ready'];

/** Each `next` leads to the following step, and from the last one to the following phase. */
function phase(following = 'closed') {
  const steps = STEPS.map((name, at) => [
    name,
    { on: { next: STEPS[at + 1] ?? `#order.${following}` } },
  ]);
  return { initial: 'asked', states: Object.fromEntries(steps) };
}

interface Input {
  readonly id: string;
  readonly customer: string | number;
}

const machine = setup({
  types: { context: {} as Input, input: {} as Input },
  actors: {
    charge: fromPromise<void, Input>(async ({ input: { id } }) => {
      if (id.startsWith('down')) throw new Error('503 from the provider');
      if (id.length > 100) throw new Error(`no card for ${id}`);
    }),
  },
}).createMachine({
  id: 'order',
  initial: 'open',
  context: ({ input }) => input,
  states: {
    open: { on: { pay: 'charging', remind: 'reminded' } },
    reminded: { after: { 2592000000: 'expired' }, on: { pay: 'charging' } },
    charging: { invoke: { src: 'charge', input: ({ context }) => context, onDone: 'paid' } },
    paid: { on: { next: 'stock' } },
    ...Object.fromEntries(PHASES.map((name, at) => [name, phase(PHASES[at + 1])])),
    expired: { type: 'final' },
    closed: { type: 'final' },
  },
});

const orderKind = defineKind({
  name: 'orders',
  machine,
  history: { keepMs: 86_400_000 },
  index: { customer: ({ context }) => context.customer },
});

describeBrowser('the console with 100,000 entities', () => {
  const ends: (() => Promise<unknown>)[] = [];
  const problems: string[] = [];
  let printed = '';
  let address = '';
  let browser: Browser;

  beforeAll(async () => {
    const store = memoryStore();
    const cluster = createCluster();
    ends.push(() => cluster.stop());
    await cluster.start({ nodeName: 'shop', host: '127.0.0.1', port: await freePort(), store });
    const orders = entities(cluster, orderKind);
    const place = async (id: string, customer: Input['customer'], ...types: readonly string[]) => {
      const order = await orders.create(id, { id, customer });
      for (const type of types) await order.ask({ type }, { by: 'checkout' });
      return order;
    };
    await place('down', 'ada', 'pay');
    await place(LONG_KEY, 42, 'pay');
    await place('open', '42');
    await place('reminded', 'bo', 'remind');
    const far = await place('far', 'cy', 'remind', 'pay');
    await until(async () => (await orders.count({ in: 'paid' })) === 1, { everyMs: 20 });
    for (let step = 0; step < 10; step += 1) await far.ask({ type: 'next' });
    await until(async () => (await orders.count({ status: 'halted' })) === 2, { everyMs: 20 });

    // The copies made below have no index values. The first list with `where` scans the kind for
    // such rows and would fail on them, so it runs before they exist.
    await orders.list({ where: { customer: 'ada' } });

    // Copies of these rows, written under the lease of the node.
    const session = await store.open('default', systemClock);
    const life = (await session.shards())[0]?.life ?? 0;
    const at = (key: string) => ({ kind: 'orders', key, shard: shardOf(key), life, was: null });
    const copies = { down: 521, open: 9_474, reminded: 30_000, far: 60_000 };
    for (const [key, count] of Object.entries(copies)) {
      const { body, columns: stored } = await session.read(at(key));
      if (stored === null) throw new Error(`${key} is not stored`);
      const { due, fields: _, ...columns } = stored;
      for (let from = 0; from < count; from += 5_000) {
        const writes = Array.from({ length: Math.min(5_000, count - from) }, (_, n) =>
          session.write({ ...at(`${key}-${from + n}`), tag: 1, body, due, columns, once: [] }),
        );
        await Promise.all(writes);
      }
    }
    await session.close();

    const seeds = Array.from({ length: 5 }, () => cluster.getLocalNodeId()).join();
    const page = new Program([PROGRAM, 'console', '--seed', seeds, '--port', '0', '--no-open']);
    ends.push(async () => page.dispose());
    [printed = ''] = await page.until(/http:\S+/);
    address = new URL('/', printed).href;
    browser = await openBrowser();
    ends.push(() => browser.close());
  }, 300_000);
  afterAll(async () => {
    for (const end of ends.reverse()) await end();
  });

  async function open(place: string, width = 1_440) {
    const page = await browser.newPage({ viewport: { width, height: 900 } });
    page.setDefaultTimeout(100_000);
    page.on('pageerror', (error) => problems.push(String(error)));
    await page.request.get(printed); // This sets the page's cookie.
    await page.goto(address + place);
    await page.waitForSelector('h1');
    return page;
  }

  /** Checks the layout, and closes the page. */
  async function leave(page: Page, name: string) {
    const folder = process.env.PAGE_SHOTS;
    if (folder) await page.screenshot({ path: `${folder}/${name}.png` });
    expect(await page.evaluate('document.documentElement.scrollWidth - innerWidth')).toBe(0);
    expect(problems).toEqual([]);
    await page.close();
  }

  test('the overview shows the halted entities, grouped by their error', async () => {
    const page = await open('');
    await expect
      .poll(() => textsOf(page, '.problems strong'))
      .toEqual([
        'orders: 522 halted: 503 from the provider',
        expect.stringMatching(/^orders: 1 halted: no card for \\u202eשלום\d+\.{3}$/),
      ]);
    await leave(page, 'overview');
  });

  test('finds entities by an indexed field, as a string or as a number', async () => {
    const page = await open('search?q=42');
    await expect
      .poll(() => textsOf(page, '.rows td:nth-child(2) > :first-child'))
      .toEqual(['open', 'charging']);
    await leave(page, 'found');
  });

  test('draws 70 states with their counts, beside a page of entities', async () => {
    const page = await open(ORDERS);
    await isDrawn(page);
    await expect
      .poll(() => textsOf(page, '.facts span'))
      .toEqual(['100,000 entities on 1 node', '523 halted']);
    await expect.poll(() => page.locator('.state').count()).toBe(70);
    await expect.poll(() => page.locator('.rows .key').count()).toBe(25);
    expect(await page.evaluate(overlaps)).toMatchObject({ covered: [], cut: [] });
    await leave(page, 'kind');
  });

  test('highlights the stored history of an entity in the chart of 70 states', async () => {
    const page = await open(`${ORDERS}/far`);
    // The chart is taller than the window, and has scrolled to the active state.
    const scrolled = "document.querySelector('.chart .scroller').scrollTop";
    await expect.poll(() => page.evaluate(scrolled)).toBeGreaterThan(0);
    await page.getByRole('button', { name: 'Show earlier transitions' }).click();
    const events = ['created', 'remind', 'pay', 'charge done', ...Array(10).fill('next')];
    await expect.poll(() => textsOf(page, '.timeline b')).toEqual(events);
    await expect.poll(() => page.locator('.edge.taken').count()).toBe(13);
    await leave(page, 'history');
  });
});
