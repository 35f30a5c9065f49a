/** `chartmesh console` in a browser, with a cluster of three processes. */

import { fileURLToPath } from 'node:url';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { assign, setup } from 'xstate';
import type { ClusterConfig, Ref } from '../../../src/index.ts';
import { type ActorEnd, startEnd } from '../../actors/actor-pair.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { ChildNode } from '../../support/child-node.ts';
import { accessibilityFindings, isDrawn, textsOf } from '../../support/console-page.ts';
// @ts-expect-error: runs in the browser, without types.
import { overlaps } from '../../support/page-checks.mjs';
import { Program } from '../../support/program.ts';

const PROGRAM = fileURLToPath(new URL('../../../dist/cli/main.js', import.meta.url));
const PARCELS = 'machines/actor:parcel';

const parcel = setup({ delays: { long: 600_000 } }).createMachine({
  id: 'parcel',
  context: ({ input }) => input as Record<string, unknown>,
  initial: 'packing',
  states: {
    packing: { on: { packed: 'travelling' } },
    travelling: {
      type: 'parallel',
      on: { lost: 'searching' },
      onDone: 'there',
      states: {
        road: {
          initial: 'driving',
          states: { driving: { on: { arrived: 'over' } }, over: { type: 'final' } },
        },
        papers: {
          initial: 'open',
          states: { open: { on: { signed: 'done' } }, done: { type: 'final' } },
        },
      },
    },
    searching: { after: { long: 'there' }, on: { found: { actions: assign({ found: true }) } } },
    there: { type: 'final' },
  },
});

describeBrowser('the console of `chartmesh console` in a browser', () => {
  const ends: (() => Promise<unknown>)[] = [];
  let a: ActorEnd;
  let first: Ref | undefined;
  let frozen: ChildNode;
  let printed = '';
  let address = '';
  let browser: Browser;
  /** Script errors, and whatever the content security policy has blocked. */
  const problems: string[] = [];

  beforeAll(async () => {
    const config: Partial<ClusterConfig> = { heartbeatIntervalMs: 500, heartbeatMissThreshold: 40 };
    a = await startEnd('a', config, (end) => ends.push(end));
    const seeds = [a.id];
    const metadata = { role: '<img src=x>', note: 'x'.repeat(900) };
    const b = await startEnd('b', { ...config, seeds, metadata }, (end) => ends.push(end));
    frozen = await ChildNode.start({ nodeName: 'c', seeds, ...config }, (end) => ends.push(end));
    for (const { actors } of [a, b]) actors.behaviors.register('parcel', parcel);
    const inputs = [{ to: 'Ada', pin: 1234 }, { to: 'Bo' }, { to: 'Elif' }];
    const refs = await Promise.all(
      inputs.map((input, index) =>
        a.actors.spawn('parcel', { on: index < 2 ? a.id : b.id, input }),
      ),
    );
    [first] = refs;
    first?.send({ type: 'packed' });
    const page = new Program([PROGRAM, 'console', '--seed', a.id, '--port', '0', '--no-open']);
    ends.push(async () => page.dispose());
    [printed = ''] = await page.until(/http:\S+/);
    address = new URL('/', printed).href;
    browser = await openBrowser();
    ends.push(() => browser.close());
  });
  afterAll(async () => {
    for (const end of ends.reverse()) await end();
  });

  async function open(place: string, width = 1_440) {
    const page = await browser.newPage({ viewport: { width, height: 800 } });
    page.setDefaultTimeout(100_000);
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (said) => said.type() === 'error' && problems.push(said.text()));
    await page.request.get(printed); // This sets the page's cookie.
    await page.goto(address + place);
    await isDrawn(page);
    return page;
  }

  test('shows how many actors are in each state of a machine', async () => {
    const page = await open(PARCELS);
    await expect.poll(() => textsOf(page, '.facts')).toEqual(['3 running on 2 nodes']);
    for (const name of ['packing, 2 here', 'road › driving, 1 here', 'searching, 0 here']) {
      await page.getByRole('link', { name }).waitFor();
    }
    const arrow = page.getByRole('img', { name: 'packing to travelling: packed', exact: true });
    await arrow.waitFor();
    await page.close();
  });

  test('the view of an actor shows its current states, its past events and the events that it accepts, and hides secrets', async () => {
    const page = await open(`search?q=parcel/${first?.number}@a`);
    await expect.poll(() => textsOf(page, '.leaf.current .name')).toEqual(['driving', 'open']);
    await expect.poll(() => textsOf(page, '.events b')).toEqual(['lost', 'arrived', 'signed']);
    await expect.poll(() => textsOf(page, '.timeline b')).toEqual(['created', 'packed']);
    await expect.poll(() => textsOf(page, '.tree .field')).toEqual(['to Ada', 'pin hidden']);
    const command = `npx chartmesh send parcel/${first?.number}@a EVENT`;
    await expect.poll(() => textsOf(page, 'code')).toEqual([command]);
    // Its delay of ten minutes counts down, at the arrow and in the list.
    first?.send({ type: 'lost' });
    await expect.poll(() => page.getByText(/^in (10 min|[5-9]:\d\d)$/).count()).toBe(2);
    for (let event = 0; event < 6; event += 1) first?.send({ type: 'found' });
    await page.getByText('Earlier transitions are not known: a node keeps the last 8.').waitFor();
    await page.close();
  });

  test('the table beside a chart does not wait for its drawing', async () => {
    const page = await open('');
    // The request for the chart is never answered.
    await page.route(/api\/chart/, () => {});
    await page.locator('nav').getByRole('link', { name: 'parcel' }).click();
    await expect.poll(() => page.locator('.rows .key').count()).toBe(3);
    await expect.poll(() => textsOf(page, '.placeholder')).toEqual(['Drawing the chart …']);
    await page.close();
  });

  test.each([1_440, 400])('at %d pixels no label covers another one', async (width) => {
    const page = await open('', width);
    for (const machine of ['actor:parcel', 'node:cluster', 'node:peer', 'node:seed']) {
      await page.goto(`${address}machines/${machine}`);
      await page.waitForSelector('.drawing');
      await isDrawn(page);
      expect(await page.evaluate(overlaps), machine).toEqual({ covered: [], cut: [], sideways: 0 });
    }
    await page.close();
  });

  test('the connection matrix of 50 nodes fits a phone screen, and the cells of silent connections can get keyboard focus', async () => {
    const each = <T>(make: (at: number) => T) => Array.from({ length: 50 }, (_, at) => make(at));
    const nodes = each((from) => ({
      ...{ id: `${from}`, name: `shop-7d9f8b6c5d-x2k${10 + from}`, upSince: 1, instances: 1_200 },
      links: each((to) => (to === from ? '-' : to === 0 ? 's' : '.')).join(''),
    }));
    const page = await open('', 400);
    await page.route(/api\/cluster/, async (route) => {
      const { frame } = (await (await page.request.get(`${address}api/cluster`)).json()) as {
        frame: unknown;
      };
      await route.fulfill({ json: { frame, view: { nodes, problems: [], news: [] } } });
    });
    await page.goto(`${address}cluster`);
    await page.waitForSelector('.matrix');
    expect(await page.evaluate(overlaps)).toMatchObject({ sideways: 0 });
    await expect.poll(() => page.locator('.matrix a[tabindex="0"]').count()).toBe(49);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await page.close();
  });

  test('the metadata of a node is shown with its markup escaped, and fits a phone screen', async () => {
    const page = await open('cluster', 400);
    await expect
      .poll(() => page.locator('.metadata').allTextContents())
      .toEqual(['role: <img src=x>', `note: ${'x'.repeat(900)}`]);
    expect(await page.evaluate(overlaps)).toMatchObject({ sideways: 0 });
    await page.close();
  });

  test('a keyboard user can open a connection from the matrix, leave it with Escape, and search', async () => {
    const page = await open('cluster');
    expect(await accessibilityFindings(page)).toEqual([]);
    await page.getByRole('link', { name: 'b sees c: connected' }).press('Enter');
    await expect.poll(() => page.title()).toBe('b → c – chartmesh');
    expect(await page.evaluate('document.activeElement.tagName')).toBe('MAIN');
    await page.keyboard.press('Escape');
    await expect.poll(() => page.title()).toBe('Peers – chartmesh');
    await page.keyboard.press('/');
    await page.keyboard.type('none');
    await page.keyboard.press('Enter');
    await page.getByText('Nothing found').waitFor();
    await page.close();
  });

  test('a frozen node is the first thing that the page reports', async () => {
    const page = await open('cluster');
    await expect.poll(() => textsOf(page, '.unseen')).toEqual(['No problems']);
    frozen.freeze();
    await expect.poll(() => textsOf(page, '.problems strong')).toEqual(['c is silent']);
    await expect.poll(() => textsOf(page, '.matrix .warn')).toEqual(['silent', 'silent']);
    await page.goto(`${address}machines/node:cluster?node=${frozen.id}`);
    await expect
      .poll(() => textsOf(page, '.empty p'))
      .toEqual([`The node ${frozen.id} does not answer.`]);
    // Only the frozen node could have this actor.
    await page.goto(`${address}${PARCELS}?key=999`);
    await page.getByText('cannot determine whether 999 exists: no answer from c@').waitFor();
    frozen.thaw();
    await page.getByText('Not found').waitFor();
    await page.close();
  });

  test('no script has failed, and the content security policy has blocked nothing', () => {
    expect(problems).toEqual([]);
  });
});
