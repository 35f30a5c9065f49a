/** examples/next with the packed chartmesh, PostgreSQL and Chromium. */
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, renameSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { everyBlockOf } from '../../harness/manual/blocks.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres } from '../support/postgres-server.ts';
import { emptyProject } from './empty-project.ts';
import { frameworkProject } from './framework-project.ts';
import { packedTarball, ROOT, type Tarball } from './packed.ts';

const EXAMPLE = join(ROOT, 'examples/next');
const NEXT = 'node_modules/next/dist/bin/next';
/** The first test installs Next.js. */
const LONG = { timeout: 900_000 };

/**
 * A preloaded script that blocks `fetch` to other hosts. `next dev` asks the registry for its
 * latest version, and no setting disables that.
 */
const OFFLINE = `
  const { fetch } = globalThis;
  globalThis.fetch = (target, options) =>
    ['127.0.0.1', 'localhost', ''].includes(new URL(target.url ?? target).hostname)
      ? fetch(target, options)
      : Promise.reject(new TypeError('offline'));`;

/** The route that docs/production/console.md describes. */
const CONSOLE = `
  import { Cluster } from 'chartmesh';
  import { consoleHandler } from 'chartmesh/console';

  const ops = consoleHandler(Cluster, {
    basePath: '/ops',
    user: () => ({ id: 'ada', may: ['send'] }),
  });
  export { ops as GET, ops as POST };`;

let tarball: Tarball;
beforeAll(() => {
  tarball = packedTarball();
});

const read = (file: string) => readFileSync(join(EXAMPLE, file), 'utf8');

/** The example, with a bank whose charges run until the test ends their responses. */
async function shop() {
  const app = await frameworkProject(tarball.path, 'module', 'examples/next/package.json');
  cpSync(EXAMPLE, app.folder, {
    recursive: true,
    filter: (path) => !/^\/(node_modules|\.next)$/.test(path.slice(EXAMPLE.length)),
  });
  const charges: ServerResponse[] = [];
  const bankPort = await freePort();
  const bank = createServer((_, response) => charges.push(response)).listen(bankPort, '127.0.0.1');
  onTestFinished(() => bank.close().closeAllConnections());
  app.write(
    'lib/bank.ts',
    `export async function charge(cents: number, key: string): Promise<void> {
      await fetch('http://127.0.0.1:${bankPort}', { method: 'POST', body: cents + key });
    }`,
  );
  const quiet = 'agentRules: false, experimental: { agentUpgrade: false },';
  const configure = (settings: string) =>
    app.write(
      'next.config.ts',
      read('next.config.ts').replace('default {', `$& ${quiet}${settings}`),
    );
  configure('');
  mkdirSync(join(app.folder, 'app/ops/[[...path]]'), { recursive: true });
  app.write('app/ops/[[...path]]/route.ts', CONSOLE);
  app.write('offline.cjs', OFFLINE);
  const port = await freePort();
  Object.assign(app.env, {
    NODE_OPTIONS: `${app.env.NODE_OPTIONS ?? ''} --require ${join(app.folder, 'offline.cjs')}`,
    HOSTNAME: '127.0.0.1',
    PORT: `${port}`,
  });
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const url = `http://127.0.0.1:${port}`;
  const newOrder = async () => {
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    // Chromium says that it is offline on a machine that has only loopback.
    await page.addInitScript("Object.defineProperty(navigator, 'onLine', { value: true })");
    await page.goto(url);
    await page.getByText('New order').click();
    await page.waitForSelector('[data-connection=live]');
    return page;
  };
  return { ...app, charges, configure, newOrder, port, url };
}

const heading = (page: Page) => page.getByRole('heading').textContent();
const click = (page: Page, name: string) => page.getByRole('button', { name, exact: true }).click();
const htmlOf = async (url: string) => (await fetch(url)).text();

async function isListening(port: number): Promise<boolean> {
  const socket = connect(port, '127.0.0.1');
  const connected = once(socket, 'connect').then(() => true);
  return connected.catch(() => false).finally(() => socket.destroy());
}

test('the code blocks of docs/guides/next.md equal the files of examples/next', () => {
  const blocks = [
    ...everyBlockOf('docs/guides/next.md', 'ts'),
    ...everyBlockOf('docs/guides/next.md', 'tsx'),
  ];
  for (const block of blocks) {
    const [, file = '', code] = /^\/\/ (\S+)\n(.*)$/s.exec(block) ?? [];
    expect(code).toBe(read(file));
  }
});

describePostgres('the Next.js example', () => {
  describeBrowser('in Chromium', () => {
    test('runs the changed machine after each save under `next dev`', LONG, async () => {
      const app = await shop();
      const next = app.start([NEXT, 'dev', '-H', '127.0.0.1']);
      // `next dev` serves from a child process, which it ends on SIGTERM.
      onTestFinished(async () => void (next.child.kill('SIGTERM') && (await next.exit())));
      await next.until(/Ready/);
      const page = await app.newOrder();
      for (const factor of [2, 3]) {
        const edit = `cents: () => ${factor} * ITEM_CENTS`;
        app.write('lib/order.ts', read('lib/order.ts').replace(/cents: \(\{.*CENTS/, edit));
        const afterClick = async () => {
          await click(page, 'add');
          return heading(page);
        };
        await expect.poll(afterClick, { interval: 500 }).toBe(`${factor * 500} cents, open`);
      }
    });

    test.each(['start', 'standalone'])(
      'builds, serves orders, and finishes running charges on SIGTERM, in the mode %s',
      LONG,
      async (mode) => {
        const app = await shop();
        const isStandalone = mode === 'standalone';
        if (isStandalone) app.configure("output: 'standalone',");
        // The database URL is empty during the build, so the build fails if it wrongly starts the
        // node.
        const { DATABASE_URL } = app.env;
        Object.assign(app.env, { DATABASE_URL: '', NEXT_MANUAL_SIG_HANDLE: '1' });
        await app.run(NEXT, 'build');
        Object.assign(app.env, { DATABASE_URL });
        const image = join(emptyProject(), 'image');
        if (isStandalone) {
          renameSync(join(app.folder, '.next/standalone'), image);
          renameSync(join(app.folder, '.next/static'), join(image, '.next/static'));
        }
        const start = async () => {
          const next = isStandalone
            ? app.start(['server.js'], image)
            : app.start([NEXT, 'start', '-H', '127.0.0.1']);
          await next.until(/Ready/);
          return next;
        };

        const next = await start();
        await expect.poll(async () => (await fetch(`${app.url}/readyz`)).status).toBe(200);
        const [clicked, requested] = [await app.newOrder(), await app.newOrder()];
        await click(clicked, 'add');
        await expect.poll(() => heading(clicked)).toBe('1000 cents, open');
        expect(await htmlOf(clicked.url())).toContain('<h1>1000 cents, open</h1>');
        await click(clicked, 'pay');
        await expect.poll(() => app.charges.length).toBe(1);
        const paying = fetch(`${app.url}/api${new URL(requested.url()).pathname}/pay`, {
          method: 'POST',
        });
        await expect.poll(() => heading(requested)).toBe('500 cents, charging');
        await expect.poll(() => app.charges.length).toBe(2);

        next.child.kill('SIGTERM');
        await expect.poll(() => isListening(app.port)).toBe(false);
        app.charges[1]?.end();
        expect(await (await paying).json()).toEqual({ cents: 500 });
        app.charges[0]?.end();
        expect(await next.exit(), next.log).toBe(0);

        await start();
        await expect.poll(() => heading(clicked)).toBe('1000 cents, paid');
        expect(app.charges).toHaveLength(2);

        // Both submissions of a double click name one order, and Back leads to a form for another.
        const twice = await app.newOrder();
        const used = twice.url();
        await twice.goBack();
        const created = new Set<string | undefined>();
        let submissions = 0;
        twice.on('response', (response) => {
          if (response.request().method() !== 'POST') return;
          const target = response.headers()['x-action-redirect'];
          if (target && ++submissions) created.add(target);
        });
        await twice.getByText('New order').evaluate((submit) => {
          for (const _ of [1, 2]) Object(submit).click();
        });
        await expect.poll(() => [submissions, created.size]).toEqual([2, 1]);
        await twice.waitForURL((url) => url.pathname.startsWith('/orders/') && url.href !== used);

        const fresh = await app.newOrder();
        await fresh.goto(fresh.url().replace('/orders/', '/ops/entities/orders/'));
        await click(fresh, 'Send event');
        await fresh.getByLabel('Event type').fill('add');
        await fresh.keyboard.press('Enter');
        await fresh.getByRole('region', { name: 'Context' }).getByText('1000').waitFor();
        // The example does not install elkjs, the optional package with which the console draws
        // charts.
        await fresh.getByText('Drawing needs the package elkjs').waitFor();
      },
    );
  });
});
