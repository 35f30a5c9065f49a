/** What the tests of the examples' pages share. */
import { join } from 'node:path';
import type { Locator, Page } from 'playwright-core';

/** With EXAMPLE_PICTURES, this leaves screenshots for a laptop and a phone in that folder. */
export async function picture(page: Page, name: string): Promise<void> {
  const [folder, original] = [process.env.EXAMPLE_PICTURES, page.viewportSize()];
  if (!folder || !original) return;
  for (const size of [
    { width: 1_280, height: 800 },
    { width: 390, height: 844 },
  ]) {
    await page.setViewportSize(size);
    const path = join(folder, `${name}-${size.width}.png`);
    await page.screenshot({ path, fullPage: true, animations: 'disabled' });
  }
  await page.setViewportSize(original);
}

/** A double click on a server so fast that the page has changed before the second click. */
export async function doubleClick(target: Locator, changed: () => Promise<unknown>) {
  await target.hover();
  const { mouse } = target.page();
  for (const clickCount of [1, 2]) {
    await mouse.down({ clickCount });
    await mouse.up({ clickCount });
    if (clickCount === 1) await changed();
  }
}

/** Answers the page's next request to `path` with a failure, as the handler would. */
export function failNext(page: Page, path: string, reason: string, delivered: 'no' | 'maybe') {
  const json = { error: { reason, delivered } };
  return page.route(`**/${path}`, (route) => route.fulfill({ status: 409, json }), { times: 1 });
}

const SHIFT_CLOCK = 'const { now } = Date; Date.now = () => now() + 3_600_000;';

/** The flags of Node.js for a process whose clock is an hour ahead. */
export const AN_HOUR_LATER = [
  '--import',
  `data:text/javascript,${encodeURIComponent(SHIFT_CLOCK)}`,
];
