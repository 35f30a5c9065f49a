/** The console as it is deployed: two nodes on PostgreSQL, behind nginx with a login. */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { consoleHandler } from '../../../src/console/index.ts';
import { RIGHTS } from '../../../src/console/protocol/views.ts';
import { postgresStore } from '../../../src/durable/index.ts';
import { toNode } from '../../../src/web/index.ts';
import { FRAUD_ERROR, openTeaShop } from '../../console/tea-shop.ts';
import { describeBrowser, openBrowser } from '../../support/browser.ts';
import { click, confirm, textsOf } from '../../support/console-page.ts';
import { describeNginx, startNginx } from '../../support/nginx.ts';
import { describePostgres, PostgresServer } from '../../support/postgres-server.ts';

/** Starts a node whose console trusts the user's name that the proxy passes on. */
async function startNode(nodeName: string, database: string) {
  const store = postgresStore(database);
  const shop = await openTeaShop({ nodeName, store, clusterSecret: 'the secret of the tea shop' });
  const handler = consoleHandler(shop.cluster, {
    basePath: '/ops',
    user: ({ headers }) => {
      const id = headers.get('x-user');
      return id === null ? null : { id, may: RIGHTS };
    },
    logger: { info() {}, error() {} },
  });
  const server = createServer(toNode(handler));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const stop = async () => {
    server.close().closeAllConnections();
    await shop.cluster.stop();
  };
  onTestFinished(stop);
  return { ...shop, stop, port: (server.address() as AddressInfo).port };
}

/** Sends requests to the ports in turn, so that consecutive ones reach different nodes. */
function startProxy(ports: readonly number[]): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-logins-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'users'), 'ada:{PLAIN}sencha\n');
  return startNginx(`
    upstream nodes { ${ports.map((port) => `server 127.0.0.1:${port};`).join(' ')} }
    server {
      listen 80;
      location /ops {
        auth_basic staff;
        auth_basic_user_file ${folder}/users;
        proxy_set_header X-User $remote_user;
        proxy_pass http://nodes;
      }
    }`);
}

describeBrowser('the console in a browser', () =>
  describePostgres('with two nodes on PostgreSQL', () =>
    describeNginx('behind a proxy with a login', () => {
      test('an operator finds, retries, pages through and deletes entities, also after a node has left', async () => {
        const postgres = await PostgresServer.start();
        onTestFinished(() => postgres.stop());
        const database = `postgres://test@/postgres?host=${postgres.options.host}`;
        const [a, b] = [await startNode('a', database), await startNode('b', database)];
        const origin = await startProxy([a.port, b.port]);
        const browser = await openBrowser();
        onTestFinished(() => browser.close());
        expect((await fetch(`${origin}/ops/api/overview`)).status).toBe(401);

        const page = await browser.newPage({
          httpCredentials: { username: 'ada', password: 'sencha' },
        });
        page.setDefaultTimeout(100_000);
        const scriptErrors: string[] = [];
        page.on('pageerror', (error) => scriptErrors.push(String(error)));
        const shows = (selector: string) => expect.poll(() => textsOf(page, selector));
        await page.goto(`${origin}/ops/cluster`);
        await page.getByText('2 of 2 links connected').waitFor();
        await Promise.all(Array.from({ length: 30 }, (_, n) => a.place(`test-${n + 10}`)));
        const charge = await b.block('A109', { customer: 'hopper' });

        await page.getByRole('link', { name: 'Overview' }).click();
        await page.getByRole('link', { name: '1 blocked', exact: true }).click();
        await shows('.rows .key').toEqual(['A109']);
        await page.getByRole('searchbox').fill('hopper');
        await page.keyboard.press('Enter');
        await page.waitForURL(/search/);
        await page.getByRole('link', { name: 'A109' }).click();
        await shows('.verdict p').toEqual([
          `Waiting for charges/${charge}, which is halted: ${FRAUD_ERROR}`,
        ]);
        await click(page, 'Retry');
        await confirm(page, 'Retry');
        await shows('dialog [role=alert]').toEqual([
          expect.stringContaining(`The entity has halted again: ${FRAUD_ERROR}`),
        ]);
        await confirm(page, 'Close');
        for (const { outage } of [a, b]) outage.isOn = false;
        await click(page, 'Retry');
        await confirm(page, 'Retry');
        await shows('.leaf.current .name').toEqual(['shipping']);
        const history = await a.charges.get(charge).history({ notes: true });
        expect(history.at(-1)?.notes?.at(-1)).toMatchObject({ type: 'retried', by: 'ada' });

        await page.goto(`${origin}/ops/entities/orders`);
        await page.getByLabel('Value of the field').fill('grace');
        await page.getByLabel('Key begins with').fill('test-');
        await page.keyboard.press('Enter');
        await shows('.matches').toEqual(['30 matches']);
        await page.getByRole('link', { name: 'Next page' }).click();
        await shows('.rows .key').toEqual(['test-35', 'test-36', 'test-37', 'test-38', 'test-39']);

        await b.stop();
        await shows('.facts span').toEqual(['31 entities on 1 node']);
        await click(page, 'Delete all');
        await confirm(page, 'Delete 30 entities');
        await page.getByText('30 of 30 done').waitFor();
        expect((await a.orders.list()).map(({ key }) => key)).toEqual(['A109']);
        expect(scriptErrors).toEqual([]);
      });
    }),
  ),
);
