/** In Chromium: an operator finds and controls the keys of a queue. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { type ConsoleCluster, consoleHandler } from '../../../src/console/index.ts';
import { toNode } from '../../../src/web/index.ts';
import { ADMIN } from '../../console/client.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import {
  accessibilityFindings,
  click,
  confirm,
  isDrawn,
  textsOf,
} from '../../support/console-page.ts';
import { openWebhooks } from '../../support/webhook-queue.ts';

describeBrowser('the keys of a queue in the console', () => {
  let browser: Browser;
  beforeAll(async () => {
    browser = await openBrowser();
  });
  afterAll(() => browser.close());

  async function open(cluster: ConsoleCluster, path: string, user = ADMIN): Promise<Page> {
    const options = { basePath: '/ops', user: () => user, logger: { info() {}, error() {} } };
    const server = createServer(toNode(consoleHandler(cluster, options)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const page = await browser.newPage({ viewport: { width: 1_280, height: 800 } });
    const errors: unknown[] = [];
    page.on('pageerror', (error) => errors.push(error));
    onTestFinished(async () => {
      await page.close();
      server.close().closeAllConnections();
      expect(errors).toEqual([]);
    });
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/ops${path}`);
    await isDrawn(page);
    return page;
  }

  const shows = (page: Page, selector: string) =>
    expect.poll(async () => (await textsOf(page, selector)).join(' | '));
  async function act(page: Page, name: string) {
    await click(page, name);
    await confirm(page, name);
  }

  test('an operator finds a blocked key, reads its error and items, and resumes it', async () => {
    const { cluster, block, receiver } = await openWebhooks();
    await block('<b>acme</b>', 22, '<img src=x> status 503');
    const page = await open(cluster, '/');
    await page.getByRole('link', { name: /1 key is blocked/ }).click();
    await shows(page, 'h1').toBe('<b>acme</b>');
    await shows(page, '.verdict').toMatch(/has failed attempt 1: .*<img src=x> status 503/);
    await expect.poll(() => textsOf(page, '.items .letters > li')).toHaveLength(20);
    await expect
      .poll(() => textsOf(page, '.heading button'))
      .toEqual(['Resume', 'Pause', 'Configure']);
    expect(await accessibilityFindings(page)).toEqual([]);
    await page.getByRole('link', { name: 'Next page' }).click();
    await shows(page, '.items .tree').toBe('n 20 | n 21');
    await act(page, 'Resume');
    await shows(page, '.notice').toMatch(/is blocked again: .*status 503/);
    receiver.isRepaired = true;
    await act(page, 'Resume');
    await shows(page, '.heading .badge').toBe('idle');
    expect(receiver.delivered).toEqual([...Array(22).keys()].map((n) => `<b>acme</b> ${n}`));
  });

  test('an operator orders the backlogs, and pauses, configures and empties a key', async () => {
    const { cluster, hooks, add, block } = await openWebhooks();
    await block('acme', 1);
    await add('globex', 4, { hangs: true });
    const page = await open(cluster, '/entities/webhooks.queue');
    await shows(page, '.backlogs .key').toBe('globex | acme');
    await click(page, 'Show the oldest');
    await shows(page, '.backlogs tbody tr').toMatch(/^acme blocked .*503 1 .* \| globex running 4/);
    await page.locator('.backlogs').getByRole('link', { name: 'globex' }).click();
    await act(page, 'Pause');
    await shows(page, '.heading .badge').toBe('paused');
    await click(page, 'Configure');
    await page.getByLabel('Most calls in a window').fill('600');
    await confirm(page, 'Configure');
    await shows(page, '.facts').toContain('keyRate 600 per 60 s');
    await act(page, 'Drop');
    await shows(page, 'dialog .alarm').toContain('is running, so it was spared');
    await confirm(page, 'Cancel');
    await act(page, 'Drop all');
    await shows(page, '.notice').toContain('1 running item was spared. The key stays paused');
    expect(await hooks.deadLetters()).toHaveLength(3);
  });

  test('a user without rights reads a key, and gets no button', async () => {
    const { cluster, block } = await openWebhooks();
    await block('acme', 1);
    const page = await open(cluster, '/entities/webhooks.queue/acme', { id: 'bob', may: [] });
    await shows(page, '.items .tree').toContain('status 503');
    await expect.poll(() => textsOf(page, 'main button')).toEqual([]);
  });
});
