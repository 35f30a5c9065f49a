/** The site of the manual builds without a dead link, and works in a browser. */
import type { Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { deadLinks } from '../../scripts/site/dead-links.mjs';
import { folderWith } from '../manual/programs/load-source.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { Program } from '../support/program.ts';
import { ROOT } from './packed.ts';

/** The build takes half a minute of CPU time, and far longer on a busy machine. */
const LIMIT_MS = 900_000;

const WIDTHS = [390, 768, 1_280, 1_440, 1_512, 1_920];
/** From this width on, the sidebar stands beside the page. */
const WITH_SIDEBAR = 960;
/** The theme's sidebar width of 272px, minus its padding on both sides. */
const MIN_SIDEBAR_CONTENT = 200;

/** What is cut off at the present width of the window. */
async function clippedIn(page: Page, width: number): Promise<string[]> {
  const clipped = [];
  const scrollWidth = await page.evaluate<number>('document.documentElement.scrollWidth');
  if (scrollWidth > width) clipped.push(`the page is ${scrollWidth}px wide`);
  if (width >= WITH_SIDEBAR && (await page.locator('.VPSidebar').count()) > 0) {
    const items = await page.locator('#VPSidebarNav').boundingBox();
    if (!items || items.x < 0 || items.width < MIN_SIDEBAR_CONTENT) {
      clipped.push(`the sidebar has ${items?.width}px from ${items?.x}px on`);
    }
    const title = await page.locator('.VPNavBarTitle span').boundingBox();
    const search = await page.getByRole('button', { name: 'Search' }).boundingBox();
    if (!title || !search || search.x < title.x + title.width) clipped.push('the title is covered');
  }
  return clipped.map((what) => `${page.url()} at ${width}px: ${what}`);
}

test('`deadLinks` reports links to a missing page, anchor or image', () => {
  const links = ['b/', 'b/#here', 'b/#gone', 'c.html', 'https://example.com/c.html'];
  const folder = folderWith({
    'a.html': `${links.map((link) => `<a href="${link}">`).join('')}<img src="/d.png">`,
    'b/index.html': '<h2 id="here"><a class="up" href="../a.html">',
  });
  expect(deadLinks(folder)).toEqual(['/a.html: b/#gone', '/a.html: c.html', '/a.html: /d.png']);
});

describeBrowser('the site', () => {
  test('shows its home page, sidebar, search and diagrams, and makes no request to another host', {
    timeout: LIMIT_MS,
  }, async () => {
    // Vite would take the mode of its build from Vitest's NODE_ENV.
    const env = { ...process.env, NODE_ENV: 'production' };
    const site = new Program(['scripts/site.mjs', '--serve'], { cwd: ROOT, env });
    onTestFinished(() => site.dispose());
    const [, url = ''] = await site.until(/The site is at (\S+)\n/, LIMIT_MS);
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    const problems: string[] = [];
    page.on('pageerror', ({ message }) => problems.push(message));
    page.on('request', (request) => {
      if (!request.url().startsWith(url)) problems.push(request.url());
    });

    await page.goto(url);
    await expect.poll(() => page.locator('h1').textContent()).toContain('A cluster of statecharts');
    const paths = page.locator('section:has(#choose-your-path) article li:first-child a');
    await expect
      .poll(() => paths.evaluateAll((links) => links.map((link) => link.getAttribute('href'))))
      .toEqual(['./cluster/services.html', './start/tutorial.html', './recipes/agent.html']);
    // The two images of the home page: the chart and the screenshot of the console.
    const loaded = `[...document.querySelectorAll('section img')].map((each) => each.naturalWidth > 0)`;
    await expect.poll(() => page.evaluate(loaded)).toEqual([true, true]);

    for (const path of ['', 'entities/timers.html']) {
      await page.goto(url + path);
      for (const width of WIDTHS) {
        await page.setViewportSize({ width, height: 900 });
        await expect.poll(() => clippedIn(page, width)).toEqual([]);
      }
    }

    await page.goto(`${url}internals/state-charts.html`);
    await expect.poll(() => page.locator('.diagram > svg').count()).toBe(6);
    const sections = await page.locator('.VPSidebar h2').allTextContents();
    expect(sections.slice(0, 4)).toEqual(['Start', 'Cluster', 'Entities', 'Production']);

    await page.getByRole('button', { name: 'Search' }).click();
    await page.getByRole('searchbox').fill('fromKysely');
    await page.locator('a.result[href$="/reference/stores.html#fromkysely"]').click();
    await expect.poll(() => page.title()).toBe('Stores | chartmesh');
    expect(problems).toEqual([]);
  });
});
