/**
 * The page of examples/shop in Chromium. With SHOP_PICTURES it leaves screenshots in that folder.
 */
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { ROOT } from '../package/packed.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import { newFile } from '../support/sqlite.ts';

async function picture(page: Page, name: string): Promise<void> {
  const folder = process.env.SHOP_PICTURES;
  if (folder)
    await page.screenshot({
      path: join(folder, `${name}.png`),
      fullPage: true,
      animations: 'disabled',
    });
}

describeBrowser('the page of the shop', () => {
  test('an order placed in one tab shows its countdown in both tabs, and can be paid in the other', async () => {
    const env = { ...process.env, PORT: '0', CLUSTER_PORT: `${await freePort()}` };
    const args = ['--import', 'tsx', 'examples/shop/main.ts', newFile()];
    const shop = new Program(args, { cwd: ROOT, env });
    onTestFinished(() => shop.dispose());
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const [url = ''] = await shop.until(/http:\S+/);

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
    const click = (page: Page, name: string) =>
      page.getByRole('button', { name, exact: true }).first().click();
    const texts = (page: Page, selector: string) => page.locator(selector).allInnerTexts();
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
    await picture(first, 'wide');
    await second.setViewportSize({ width: 380, height: 720 });
    await picture(second, 'narrow');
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
    await picture(ben, 'offline');
    expect([shop.stderr, errors, [...origins]]).toEqual(['', [], [url]]);
  });
});
