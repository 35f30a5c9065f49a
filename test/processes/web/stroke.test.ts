/** The pen of docs/recipes/cursors.md in Chromium, on a full drawing and during a deploy. */
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import type { Browser } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { runFiles } from '../../manual/pages/run-program.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { freePort } from '../../support/free-port.ts';
import { describeNginx, startNginx } from '../../support/nginx.ts';
import { measure } from '../../support/timing.ts';

const MAIN = `
  import { createServer } from 'node:http';
  import { Cluster } from 'chartmesh';
  import { toNode } from 'chartmesh/web';
  import { serveBoards } from './api.ts';
  const { port, nodePort, seeds } = JSON.parse(process.argv[2]);
  await Cluster.start({ nodeName: 'n', host: '127.0.0.1', port: nodePort, seeds, stopOnSignals: true });
  const { boards, api } = serveBoards(Cluster);
  await boards.list();
  async function route(request) {
    if (request.method === 'POST') return api(request);
    if (request.url.endsWith('/create')) await boards.create('sketch');
    if (request.url.endsWith('/fill')) {
      const points = Array.from({ length: 10_000 }, (_, at) => [at - 10_000, 0]);
      await (await boards.create('sketch')).ask({ type: 'move', by: 'ann', at: [0, 0], points });
    }
    return new Response('<!doctype html><link rel="icon" href="data:,">', {
      headers: { 'content-type': 'text/html' },
    });
  }
  createServer(toNode(route)).listen(port, '127.0.0.1', () => console.log('ready'));`;

/** Records what the user would notice: failed events, and a queue that grows. */
const PAGE = `
  globalThis.pen = openPen(location.hash.slice(1), 'sketch');
  globalThis.notes = { failures: [], longestQueue: 0, isDeployed: false };
  pen.board.subscribe(({ failure, pending }) => {
    if (failure) notes.failures.push(failure.reason);
    notes.longestQueue = Math.max(notes.longestQueue, pending.length);
  });`;

/** Draws 600 points at 60 Hz, and more if the deploy takes longer. Resolves to their number. */
const STROKE = `new Promise((resolve) => {
  let drawn = 0;
  const timer = setInterval(() => {
    pen.move([drawn, 2 * drawn], true);
    drawn += 1;
    if (drawn < (notes.isDeployed ? 600 : 9_000)) return;
    clearInterval(timer);
    resolve(drawn);
  }, 1_000 / 60);
})`;

/** Draws 600 points at 60 Hz. The second coordinate of each is the time at which it was due. */
const TIMED_STROKE = `new Promise((resolve) => {
  const began = Date.now();
  let drawn = 0;
  const timer = setInterval(() => {
    const due = Math.min(600, (Date.now() - began) * 0.06);
    for (; drawn < due; drawn += 1) pen.move([drawn, began + Math.round(drawn / 0.06)], true);
    if (drawn === 600) resolve(clearInterval(timer));
  }, 1_000 / 60);
})`;

/** Records how long each point of that stroke takes to arrive in the page's context. */
const NOTE_DELAYS = `
  notes.delays = [];
  void pen.board.subscribe(({ context }) => {
    for (const [x, due] of context.points.slice(-600)) if (x >= 0) notes.delays[x] ??= Date.now() - due;
  });`;

async function startServers() {
  const newPorts = async () => ({ port: await freePort(), nodePort: await freePort() });
  const ports = [await newPorts(), await newPorts()];
  const seeds = ports.map(({ nodePort }) => `127.0.0.1:${nodePort}`);
  const files = {
    'board.ts': blockOf('docs/recipes/cursors.md', '// board.ts'),
    'api.ts': blockOf('docs/recipes/cursors.md', '// api.ts'),
    'main.ts': MAIN,
  };
  async function start(at: number) {
    const args = [JSON.stringify({ ...ports[at], seeds })];
    const server = runFiles(files, 'main.ts', { args });
    await server.until(/ready/);
    return server;
  }
  const servers = [await start(0), await start(1)];
  return { ports, servers, start };
}

async function openPage(browser: Browser, url: string, latency = 150) {
  const { outputFiles } = buildSync({
    stdin: {
      contents: blockOf('docs/recipes/cursors.md', '// pen.ts') + PAGE,
      loader: 'ts',
      resolveDir: fileURLToPath(new URL('.', import.meta.url)),
    },
    bundle: true,
    write: false,
  });
  const page = await browser.newPage();
  await page.goto(url);
  const devTools = await page.context().newCDPSession(page);
  await devTools.send('Network.enable');
  await devTools.send('Network.emulateNetworkConditions', {
    offline: false,
    latency,
    downloadThroughput: -1,
    uploadThroughput: -1,
  });
  await page.addScriptTag({ content: outputFiles[0]?.text ?? '' });
  await expect.poll(() => page.evaluate('pen.board.getSnapshot().status')).toBe('active');
  return page;
}

describeBrowser('the shared drawing board of docs/recipes/cursors.md in a browser', () => {
  test('every point of a stroke drawn at 60 Hz on a full drawing reaches eight pages on two servers', {
    timeout: 300_000,
  }, async () => {
    const urls = (await startServers()).ports.map(({ port }) => `http://127.0.0.1:${port}`);
    expect((await fetch(`${urls[0]}/fill`)).status).toBe(200);
    const browser = await openBrowser();
    onTestFinished(() => browser.close());
    const pages = [];
    for (let at = 0; at < 8; at += 1)
      pages.push(await openPage(browser, `${urls[at % 2]}/#u${at}`, 0));
    for (const page of pages) await page.evaluate(NOTE_DELAYS);
    await pages[0]?.evaluate(TIMED_STROKE);

    const window = Array.from({ length: 10_000 }, (_, at) => at - 9_400).join();
    const delays: number[][] = [];
    for (const page of pages) {
      await expect.poll(() => page.evaluate('notes.delays.length')).toBe(600);
      await expect.poll(() => page.evaluate('pen.points().map(([x]) => x).join()')).toBe(window);
      delays.push(await page.evaluate<number[]>('notes.delays'));
    }
    const longest = (from: number) => Math.max(...delays.flatMap((all) => all.slice(from)));
    measure('full drawing: longest delay of a point', longest(0));
    measure('full drawing: longest delay in the last second', longest(540));
  });

  describeNginx("behind Debian's nginx", () => {
    test('every point of a stroke drawn at 60 Hz reaches another viewer, with a latency of 150 ms and during a rolling deploy', {
      timeout: 300_000,
    }, async () => {
      const { ports, servers, start } = await startServers();
      const site = blockOf('docs/guides/web-servers.md', 'proxy_pass').replace(
        /:300([01]) /g,
        (_, at) => `:${ports[Number(at)]?.port} `,
      );
      const url = await startNginx(site);
      expect((await fetch(`${url}/create`)).status).toBe(200);
      const browser = await openBrowser();
      onTestFinished(() => browser.close());
      const ann = await openPage(browser, `${url}/#ann`);
      const bob = await openPage(browser, `${url}/#bob`);

      const drawing = ann.evaluate<number>(STROKE);
      // The test reports a failure below, unless it has failed before.
      drawing.catch(() => {});
      await expect.poll(() => bob.evaluate('pen.points().length')).toBeGreaterThan(60);
      for (const [at, server] of servers.entries()) {
        server.child.kill('SIGTERM');
        expect(await server.exit(), server.log).toBe(0);
        await start(at);
      }
      await ann.evaluate('notes.isDeployed = true');

      const stroke = Array.from({ length: await drawing }, (_, at) => [at, 2 * at]);
      await expect.poll(() => bob.evaluate('pen.points()')).toEqual(stroke);
      // One event is on its way, and all later points wait in a second one.
      expect(await ann.evaluate('notes')).toMatchObject({ failures: [], longestQueue: 2 });
    });
  });
});
