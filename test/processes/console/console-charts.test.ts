/** Charts in Chromium: zoom, fit and the full window. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { consoleHandler } from '../../../src/console/index.ts';
import { defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import type { LocalCluster } from '../../../src/index.ts';
import { toNode } from '../../../src/web/index.ts';
import { ADMIN } from '../../console/client.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { accessibilityFindings, isDrawn, textsOf } from '../../support/console-page.ts';
import { LocalNode } from '../../support/local-node.ts';

const STAGES = 20;
const stages = Array.from({ length: STAGES }, (_, n) => [`s${n}`, { on: { next: `s${n + 1}` } }]);
const region = (event: string) => ({
  initial: 'open',
  states: { open: { on: { [event]: 'passed' } }, passed: {} },
});
const machine = createMachine({
  ...{ id: 'loan', initial: 'checks', on: { cancel: '.cancelled' } },
  states: {
    checks: {
      ...{ type: 'parallel', on: { next: 's0' } },
      states: { identity: region('identify'), income: region('earn') },
    },
    ...Object.fromEntries(stages),
    [`s${STAGES}`]: {},
    cancelled: {},
  },
});

async function open(cluster: LocalCluster, path: string, width: number, user = ADMIN) {
  const handler = consoleHandler(cluster, { basePath: '/ops', user: () => user });
  const server = createServer(toNode(handler));
  onTestFinished(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width, height: 900 } });
  page.setDefaultTimeout(100_000);
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/ops${path}`;
  await page.goto(url);
  await isDrawn(page);
  return { page, url };
}

describeBrowser('in a cluster without kinds or actors', () => {
  test('the console opens on the Cluster view, which links to the complete statechart of a peer', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'a' });
    await LocalNode.start({ nodeName: 'b', seeds: [cluster.getLocalNodeId()] });
    const { page } = await open(cluster, '/', 1_280);
    await expect.poll(() => textsOf(page, 'h1')).toEqual(['Cluster']);

    await page.getByLabel('a sees b: connected').click();
    await expect.poll(() => textsOf(page, '.leaf .name')).toContain('suspect');
    const hiddenPixels = () =>
      page.evaluate(`((area) => [
        area.scrollWidth - area.clientWidth,
        area.scrollHeight - area.clientHeight,
        Math.max(0, area.getBoundingClientRect().bottom - innerHeight),
      ])(document.querySelector('.chart .scroller'))`);
    await expect.poll(hiddenPixels).toEqual([0, 0, 0]);

    await page.goBack();
    cluster.actors.behaviors.register('loan', machine);
    await cluster.actors.spawn('loan');
    await expect.poll(() => textsOf(page, 'h1')).toEqual(['Overview']);
  });

  test('the console opens on the Overview for a user who may see only some kinds', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'a' });
    const { page } = await open(cluster, '/', 1_280, { ...ADMIN, kinds: ['loans'] });
    await expect.poll(() => textsOf(page, 'h1')).toEqual(['Overview']);
  });
});

describeBrowser('the console’s drawing of a large statechart', () => {
  test('highlights the transitions taken, and can be zoomed, fitted and shown full-window with the keyboard', async () => {
    const { cluster } = await LocalNode.start({ store: memoryStore() });
    const kind = defineKind({ name: 'loans', machine, history: { keepMs: 3_600_000 } });
    const loan = await entities(cluster, kind).create('a');
    for (const type of ['earn', 'cancel']) await loan.ask({ type });
    const { page, url } = await open(cluster, '/entities/loans/a', 1_440);

    await expect
      .poll(() => textsOf(page, '.timeline button'))
      .toEqual([
        'created → checks (identity.open, income.open)',
        'earn → checks.income.passed',
        'cancel → cancelled',
      ]);
    await expect
      .poll(async () => (await textsOf(page, '.label.taken')).toSorted())
      .toEqual(['cancel', 'earn']);
    await expect.poll(() => textsOf(page, '.outer-title.root')).toEqual(['in any state']);

    const zoom = () => textsOf(page, '.chart-tools output');
    const scrolls = (within = '') =>
      page.evaluate(`(({ scrollHeight, clientHeight }) => scrollHeight > clientHeight)(
        document.querySelector('${within} .scroller'))`);
    await expect.poll(zoom).toEqual(['100%']);
    expect(await scrolls()).toBe(true);
    await page.getByRole('region', { name: 'Chart of loans' }).press('+');
    await expect.poll(zoom).toEqual(['125%']);
    await page.getByRole('button', { name: 'Fit' }).press('Enter');
    await expect.poll(() => scrolls()).toBe(false);

    await page.getByRole('button', { name: 'Full window' }).press('Enter');
    const dialog = page.getByRole('dialog');
    expect(await dialog.boundingBox()).toEqual({ x: 0, y: 0, width: 1_440, height: 900 });
    await expect.poll(() => scrolls('dialog')).toBe(true);
    await page.keyboard.press('0');
    await expect.poll(() => scrolls('dialog')).toBe(false);
    expect(await accessibilityFindings(page)).toEqual([]);
    await page.keyboard.press('Escape');
    await dialog.waitFor({ state: 'detached' });
    expect([page.url(), await textsOf(page, ':focus')]).toEqual([url, ['Full window']]);
  });
});
