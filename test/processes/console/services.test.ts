/** Services and groups in the console, in Chromium. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { consoleHandler } from '../../../src/console/index.ts';
import type { LocalCluster } from '../../../src/index.ts';
import { toNode } from '../../../src/web/index.ts';
import { ADMIN } from '../../console/client.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { accessibilityFindings, textsOf } from '../../support/console-page.ts';
import { freePort } from '../../support/free-port.ts';
import { LocalNode } from '../../support/local-node.ts';
import { serveOverloaded } from '../../support/overloaded-replica.ts';
import { Program } from '../../support/program.ts';
import { callTimes, joinGroups, openStreams } from '../../support/service-nodes.ts';

const REPLICA = fileURLToPath(new URL('users-replica.mjs', import.meta.url));
const ODD_NAME = `<img src=x>/..?a=%&#${'W'.repeat(70)}`;

async function open(cluster: LocalCluster, width: number) {
  const server = createServer(
    toNode(consoleHandler(cluster, { basePath: '/ops', user: () => ADMIN })),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width, height: 900 } });
  page.setDefaultTimeout(100_000);
  await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/ops`);
  return page;
}

describeBrowser('services in the console', () => {
  test('the first view shows a broken replica and the line of its bug, and links to its service', async () => {
    const { cluster, id } = await LocalNode.start({ nodeName: 'web' });
    for (const name of ['broken', 'healthy']) {
      const replica = new Program([REPLICA, name, id, String(await freePort())]);
      onTestFinished(() => replica.dispose());
      await replica.until(/serving/);
    }
    const page = await open(cluster, 1_440);
    await expect.poll(() => textsOf(page, 'tbody tr')).toEqual(['users OK 2 2 0 0 0 0 0']);
    await callTimes(cluster, 'users', 'list', 40);
    await callTimes(cluster, 'mail', 'send', 3);
    await expect
      .poll(() => textsOf(page, '.problems li'))
      .toEqual([
        expect.stringMatching(
          /^service users: calls of list keep failing on broken .* Last bug, in list, .* ago: TypeError: .*users-replica\.mjs:10:24/,
        ),
        expect.stringMatching(/^service mail: calls of \w+ find no replica 3 failed, .* from web/),
      ]);
    await page.getByRole('link', { name: 'service users: calls of list keep failing' }).click();
    await expect
      .poll(() => textsOf(page, '[aria-label=Replicas] tbody tr'))
      .toEqual([
        expect.stringMatching(/^broken@\S+ Failing 2 /),
        expect.stringMatching(/^healthy@\S+ OK 2 \d+ 0 0 0 0$/),
      ]);
    await expect
      .poll(() => textsOf(page, '.news .location'))
      .toEqual([expect.stringContaining('users-replica.mjs:10:24')]);
    await expect
      .poll(() => textsOf(page, '.methods li'))
      .toEqual(['list failing on 1 of 2', 'count']);
    await expect.poll(() => accessibilityFindings(page)).toEqual([]);
    await page.keyboard.press('Escape');
    await expect.poll(() => textsOf(page, 'h1')).toEqual(['Services']);
  });

  test('an overloaded replica is shown as overloaded, with its waiting and refused calls', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'web' });
    await serveOverloaded(cluster);
    const page = await open(cluster, 1_440);
    await expect
      .poll(() => textsOf(page, 'tbody tr'))
      .toEqual(['search 1 of 1 overloaded 1 2 6 1 2 3 0']);
    await expect
      .poll(() => textsOf(page, '.problems li'))
      .toEqual([
        expect.stringMatching(
          /^service search: overloaded on web, in find Last seen .* Add replicas/,
        ),
      ]);
    await page.getByRole('link', { name: 'service search: overloaded' }).click();
    await expect
      .poll(() => textsOf(page, '[aria-label=Replicas] tbody tr'))
      .toEqual([expect.stringMatching(/^web@\S+ Overloaded 2 6 1 2 3 0$/)]);
    await expect
      .poll(() => textsOf(page, '.methods li'))
      .toEqual(['find overloaded on 1 of 1', 'count']);
    await expect.poll(() => textsOf(page, 'main .alarm')).toEqual([]);
    await expect.poll(() => accessibilityFindings(page)).toEqual([]);
  });

  test('open streams are shown as a part of the running calls', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'web' });
    const [stream] = await openStreams(cluster);
    const page = await open(cluster, 1_440);
    await expect
      .poll(() => textsOf(page, 'tbody tr'))
      .toEqual(['news OK 1 2 3 3 (2 streams) 0 0 0']);
    await page.getByRole('link', { name: 'news', exact: true }).click();
    await stream?.return();
    await expect
      .poll(() => textsOf(page, '[aria-label=Replicas] tbody tr'))
      .toEqual([expect.stringMatching(/^web@\S+ OK 2 3 2 \(1 stream\) 0 0 0$/)]);
  });

  test('200 methods and long names with markup are shown as text, and fit on a phone', async () => {
    const { cluster } = await LocalNode.start({ nodeName: 'web' });
    const names = [
      ODD_NAME,
      '\u202eevil',
      ...Array.from({ length: 198 }, (_, at) => `findOrder${at}`),
    ];
    const fail = () => Promise.reject(new Error(ODD_NAME.repeat(5)));
    await cluster.actors.serve(ODD_NAME, Object.fromEntries(names.map((name) => [name, fail])));
    await callTimes(cluster, ODD_NAME, ODD_NAME, 5);
    await joinGroups(cluster, ODD_NAME);
    await expect(cluster.actors.group('pricing').ask(1)).rejects.toThrow();
    const page = await open(cluster, 400);
    const imagesAndWidth = () =>
      page.evaluate('[document.images.length, document.documentElement.scrollWidth]');
    await page.getByRole('link', { name: ODD_NAME, exact: true }).click();
    await page.reload();
    await expect.poll(() => textsOf(page, 'h1')).toEqual([ODD_NAME]);
    await expect.poll(() => textsOf(page, '.methods li')).toHaveLength(200);
    await expect.poll(() => textsOf(page, '.methods li')).toContain('\\u202eevil');
    await expect.poll(imagesAndWidth).toEqual([0, 400]);
    await page.getByRole('link', { name: 'Groups' }).click();
    await expect.poll(() => textsOf(page, 'td:first-child')).toEqual(['pricing', ODD_NAME]);
    await expect.poll(imagesAndWidth).toEqual([0, 400]);
  });
});
