/** The page in a browser, with a cluster of three processes. */

import { once } from 'node:events';
import { get } from 'node:http';
import { fileURLToPath } from 'node:url';
import { createGunzip } from 'node:zlib';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { assign, setup } from 'xstate';
import type { ClusterConfig, Ref } from '../../src/index.ts';
import { type ActorEnd, startEnd } from '../actors/actor-pair.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { ChildNode } from '../support/child-node.ts';
// @ts-expect-error: runs in the browser, without types.
import { crowdedMatrix, faintTexts, nameless, overlaps } from '../support/page-checks.mjs';
import { Program } from '../support/program.ts';

const PROGRAM = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const EVIL = '<img src=x onerror=document.title="evil">';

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

describeBrowser('the page in a browser', () => {
  const ends: (() => Promise<unknown>)[] = [];
  let a: ActorEnd;
  let first: Ref | undefined;
  let frozen: ChildNode;
  let address = '';
  let browser: Browser;
  /** Script errors, and whatever the content security policy has blocked. */
  const problems: string[] = [];

  beforeAll(async () => {
    const config: Partial<ClusterConfig> = { heartbeatIntervalMs: 500, heartbeatMissThreshold: 40 };
    a = await startEnd('a', config, (end) => ends.push(end));
    const b = await startEnd('b', { ...config, seeds: [a.id] }, (end) => ends.push(end));
    const seeds = [a.id];
    frozen = await ChildNode.start({ nodeName: 'c', seeds, ...config }, (end) => ends.push(end));
    for (const { actors } of [a, b]) actors.behaviors.register('parcel', parcel);
    const inputs = [{ to: 'Ada', pin: 1234 }, { to: EVIL }, { to: 'Elif' }];
    const refs = await Promise.all(
      inputs.map((input, index) =>
        a.actors.spawn('parcel', { on: index < 2 ? a.id : b.id, input }),
      ),
    );
    [first] = refs;
    first?.send({ type: 'packed' });
    const page = new Program([PROGRAM, 'page', '--seed', a.id, '--port', '0', '--no-open']);
    ends.push(async () => page.dispose());
    [address = ''] = await page.until(/http:\S+/);
    browser = await openBrowser();
    ends.push(() => browser.close());
  });
  afterAll(async () => {
    for (const end of ends.reverse()) await end();
  });

  async function open(place: string, width = 1_280, colorScheme: 'dark' | 'light' = 'light') {
    const context = await browser.newContext({ viewport: { width, height: 800 }, colorScheme });
    const page = await context.newPage();
    page.on('pageerror', (error) => problems.push(String(error)));
    page.on('console', (said) => said.type() === 'error' && problems.push(said.text()));
    await page.goto(`${address}#${place}`);
    await page.waitForSelector(place === '' ? '#mesh' : '.drawing svg');
    return page;
  }

  const textOf = async (page: Page, selector: string) =>
    (await page.locator(selector).allTextContents()).map((text) =>
      text.replace(/\s+/g, ' ').trim(),
    );

  test('counts and states are those of the machines', async () => {
    const page = await open('machine=actor%3Aparcel');
    await expect.poll(() => textOf(page, 'header p')).toEqual(['3 on 2 nodes']);
    const labels = () =>
      page
        .locator('.state')
        .evaluateAll((all) => all.map((each) => each.getAttribute('aria-label')));
    const says = async () =>
      (await labels()).map((text) => text?.replace(/, the oldest for .*/, ''));
    await expect
      .poll(says)
      .toEqual(
        expect.arrayContaining([
          ...['packing, 2 here', 'travelling, 1 here', 'travelling › road › driving, 1 here'],
          ...['searching, 0 here', 'there, 0 here'],
        ]),
      );
    const arrow = page.getByRole('img', { name: 'packing to travelling: packed', exact: true });
    expect(await arrow.count()).toBe(1);
    await page.context().close();
  });

  test('an instance shows its states, its past events, what it waits for, and no secret', async () => {
    const page = await open(`machine=actor%3Aparcel&state=parcel.travelling`);
    await page.click('.panel td a');
    await page.waitForSelector('.context');
    await expect.poll(() => textOf(page, '.state.lit .name')).toEqual(['driving', 'open']);
    expect(await textOf(page, '.wait li b')).toEqual(['signed', 'arrived', 'lost']);
    expect(await textOf(page, '.events b')).toEqual(['packed', 'started']);
    expect(await textOf(page, '.context dd')).toEqual(['"Ada"', 'hidden']);
    const command = `npx chartmesh send parcel/${first?.number}@a EVENT`;
    expect(await textOf(page, '.panel code')).toEqual([command]);
    // Its delay of ten minutes counts down, at the arrow and in the list.
    first?.send({ type: 'lost' });
    const due = async () =>
      (await textOf(page, '.due')).map((text) => text.replace(/10:00|[89]:\d\d/, 'ten minutes'));
    await expect.poll(due).toEqual(['in ten minutes', 'ten minutes']);
    expect(await page.locator('.past > p').count()).toBe(0);
    for (let event = 0; event < 6; event += 1) first?.send({ type: 'found' });
    const unknown = ['Earlier ones are not known: a node keeps the last 8.'];
    await expect.poll(() => textOf(page, '.past > p')).toEqual(unknown);
    await page.context().close();
  });

  test('an update of a changing list costs less than a kilobyte', async () => {
    a.actors.behaviors.register('box', parcel);
    const boxes = await Promise.all(
      Array.from({ length: 62 }, () => a.actors.spawn('box', { input: {} })),
    );
    const place = 'machine=actor:box&state=parcel.packing';
    const asked = get(`${address}live?${place}`, { headers: { 'accept-encoding': 'gzip' } });
    onTestFinished(() => void asked.destroy());
    const [response] = await once(asked, 'response');
    expect(response.headers['content-encoding']).toBe('gzip');
    const seen = { bytes: 0, text: '' };
    response.on('data', (part: Buffer) => (seen.bytes += part.length));
    response.pipe(createGunzip()).on('data', (part: Buffer) => (seen.text += part));
    const lists = () => seen.text.split('"list":').length - 1;
    await expect.poll(lists).toBe(1);
    const first = seen.bytes;
    await boxes[0]?.stop();
    await expect.poll(lists).toBe(2);
    expect(seen.bytes - first).toBeLessThan(1_000);
    await Promise.all(boxes.map((box) => box.stop()));
  });

  test('the text beside a chart does not wait for its drawing', async () => {
    const page = await open('');
    // Never answered.
    await page.route(/chart\?.*wide/, () => {});
    await page.evaluate("location.hash = 'machine=actor:parcel'");
    await expect.poll(() => textOf(page, '.panel h2')).toEqual(['Longest in their state']);
    expect(await textOf(page, '.wide-part .soft')).toEqual(['Drawing the chart …']);
    await page.context().close();
  });

  test('rows with the same key are all shown', async () => {
    const page = await open('');
    const script = (module: string) => `import('${module}').then(({ html, show }) => {
      const list = document.createElement('ul');
      const row = (name) => html\`<li data-key="down">\${name}</li>\`;
      show(list, html\`<ul>\${['b', 'c'].map(row)}</ul>\`);
      return list.textContent;
    })`;
    expect(await page.evaluate(script(new URL('markup.js', address).href))).toBe('bc');
    await page.context().close();
  });

  test('text from users is not interpreted as HTML', async () => {
    const page = await open('machine=actor%3Aparcel&state=parcel.packing');
    for (const row of [0, 1]) {
      await page.locator('.panel td a').nth(row).click();
      await page.waitForSelector('.context dd');
      const [to] = await textOf(page, '.context dd');
      if (to !== JSON.stringify(EVIL)) await page.goBack();
      else break;
    }
    expect(await textOf(page, '.context dd')).toEqual([JSON.stringify(EVIL)]);
    expect(await page.locator('.context img').count()).toBe(0);
    expect(await page.title()).not.toBe('evil');
    await page.context().close();
  });

  test.each([1_280, 400])('at %d pixels no label covers another one', async (width) => {
    const page = await open('', width);
    await page.evaluate('document.fonts.ready');
    const charts = {
      ...{ parcel: 'actor:parcel', 'Life of a node': 'node:cluster' },
      ...{ Connection: 'node:peer', Seed: 'node:seed' },
    };
    for (const [title, machine] of Object.entries(charts)) {
      await page.evaluate(`location.hash = 'machine=${machine}'`);
      await page.waitForSelector(`[aria-label="Chart of ${title}"]`);
      const found = await page.evaluate(overlaps);
      expect(found, machine).toEqual({ covered: [], cut: [], sideways: 0 });
    }
    await page.context().close();
  });

  test.each([3, 8, 50])('the matrix has room for %d pods, two of them silent', async (count) => {
    const each = <T>(make: (at: number) => T) => Array.from({ length: count }, (_, at) => make(at));
    const rowOf = (from: number) => each((to) => (to === from ? '-' : to < 2 ? 's' : '.')).join('');
    const data = {
      ...{ now: 600_000, nav: { nodes: count, wrong: 0, machines: [] }, findings: [], news: [] },
      nodes: each((at) => [`shop-7d9f8b6c5d-x2k${10 + at}`, `${at}`]),
      ...{ load: each(() => 1_200), up: each(() => 1), since: each(() => each(() => 1)) },
      ...Object.fromEntries(each((at) => [`row:${at}`, rowOf(at)])),
    };
    const body = `event: whole\ndata: ${JSON.stringify(data)}\n\n`;
    for (const width of [1_280, 400]) {
      const page = await browser.newPage({ viewport: { width, height: 800 } });
      await page.route(/live\?/, (route) =>
        route.fulfill({ contentType: 'text/event-stream', body }),
      );
      await page.goto(address);
      await page.waitForSelector('#mesh');
      await page.evaluate('document.fonts.ready');
      expect(await page.evaluate(crowdedMatrix), `at ${width} pixels`).toEqual([]);
      await page.close();
    }
  });

  test.each(['dark', 'light'] as const)('%s colours are easy to read', async (scheme) => {
    const page = await open('', 1_280, scheme);
    expect(await page.evaluate(faintTexts)).toEqual([]);
    await page.context().close();
  });

  test('everything can be reached by keyboard, and has a name for a screen reader', async () => {
    const page = await open('');
    await page.focus('#mesh');
    for (const key of ['ArrowRight', 'ArrowDown', 'ArrowRight']) await page.keyboard.press(key);
    await expect.poll(() => textOf(page, '#said')).toEqual(['b sees c: connected']);
    // A pointer finds the same: the cell of the first row and the third column.
    await page.locator('#mesh .wide').nth(2).hover();
    await expect.poll(() => textOf(page, '.mesh figcaption')).toEqual(['a sees c: connected']);
    await page.mouse.move(0, 0);
    for (const key of ['ArrowDown', 'ArrowRight', 'ArrowRight']) await page.keyboard.press(key);
    await page.keyboard.press('Enter');
    await expect.poll(() => textOf(page, '.panel h2')).toEqual(['b → c']);
    expect(await textOf(page, '[role=status]')).toEqual(['b → c']);
    expect(await page.evaluate('document.activeElement.id')).toBe('main');
    await page.keyboard.press('Escape');
    await page.keyboard.press('Escape');
    await page.waitForSelector('#mesh');
    await page.keyboard.press('/');
    await page.keyboard.type('none');
    await page.keyboard.press('Enter');
    const validity = () => page.evaluate("document.querySelector('#find input').validationMessage");
    await expect.poll(validity).toBe('No instance has this id now. It may have ended.');
    expect(await page.evaluate(nameless)).toEqual([]);
    await page.context().close();
  });

  test('a frozen node is the first thing that the page reports', async () => {
    const page = await open('');
    await expect.poll(() => textOf(page, 'h1')).toEqual(['All is well']);
    frozen.freeze();
    await expect.poll(() => textOf(page, '.finding strong')).toEqual(['c is silent']);
    expect(await textOf(page, '[role=status]')).toEqual(['1 thing needs a look']);
    await expect
      .poll(() => textOf(page, '.mesh .bad text:first-of-type'))
      .toEqual(['silent', 'silent']);
    frozen.thaw();
    await expect.poll(() => textOf(page, 'h1')).toEqual(['All is well']);
    await page.context().close();
  });

  test('no script has failed, and the content security policy has blocked nothing', () => {
    const unexpected = problems.filter((text) => !text.includes('404'));
    expect(unexpected).toEqual([]);
  });
});
