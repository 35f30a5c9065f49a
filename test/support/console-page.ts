/** Reads a page of the console in Chromium. */
import axe from 'axe-core';
import type { Page } from 'playwright-core';

/** The text of each match, with a space between neighbouring elements. */
export async function textsOf(page: Page, selector: string): Promise<readonly string[]> {
  return page.evaluate(`[...document.querySelectorAll(${JSON.stringify(selector)})].map((each) =>
    (each.innerText ?? each.textContent).replace(/\\s+/g, ' ').trim())`);
}

export const click = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).first().click();

/** Clicks a button of the open dialog. */
export const confirm = (page: Page, name: string): Promise<void> =>
  page.getByRole('dialog').getByRole('button', { name, exact: true }).click();

/** Waits for the view, its chart if it has one, and the font. */
export async function isDrawn(page: Page): Promise<void> {
  await page.waitForSelector('h1');
  await page.waitForSelector('.placeholder', { state: 'detached' });
  await page.evaluate('document.fonts.ready');
}

/** The serious and critical findings of axe-core, each as its rule and its element. */
export async function accessibilityFindings(page: Page): Promise<readonly string[]> {
  await page.evaluate(axe.source);
  const violations: axe.Result[] = await page.evaluate(
    "axe.run({ resultTypes: ['violations'] }).then(({ violations }) => violations)",
  );
  return violations
    .filter(({ impact }) => impact === 'serious' || impact === 'critical')
    .flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html.slice(0, 200)}`));
}
