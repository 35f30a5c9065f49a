/** examples/shop as its README starts it, and on two processes that are killed and replaced. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { build } from 'esbuild';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { startProvider } from '../../examples/shop/provider.ts';
import { fences } from '../../harness/manual/markdown.ts';
import type { InstanceView, Live } from '../../src/console/protocol/views.ts';
import { ROOT } from '../package/packed.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres, PostgresServer } from '../support/postgres-server.ts';
import { Program } from '../support/program.ts';
import { AN_HOUR_LATER } from './pages.ts';

interface Step {
  readonly seq: number;
  readonly by: string | null;
  readonly event: { readonly type: string };
  readonly from: unknown;
  readonly to: unknown;
  readonly emitted: readonly unknown[];
}

function run(args: readonly string[], env: object = {}, command = process.execPath): Program {
  const program = new Program(args, { command, cwd: ROOT, env: { ...process.env, ...env } });
  onTestFinished(() => program.dispose());
  return program;
}

/**
 * Creates a folder inside the checkout, so that the import 'chartmesh' resolves to this package.
 */
function newFolder(): string {
  mkdirSync(join(ROOT, '.tmp'), { recursive: true });
  const folder = mkdtempSync(join(ROOT, '.tmp/ticket-shop-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Retries the request until some process answers with a status other than 503. */
async function call<T>(
  urls: readonly string[],
  user: string,
  line: string,
  body?: object,
  key = '',
) {
  const [method = '', path] = line.split(' ');
  const headers = { 'x-user': user, ...(key && { 'idempotency-key': key }) };
  let answer = { status: 503, text: '' };
  let tries = 0;
  const ask = async () => {
    tries += 1;
    const request = { method, headers, body: body ? JSON.stringify(body) : null };
    const response = await fetch(`${urls[tries % urls.length]}${path}`, request);
    answer = { status: response.status, text: await response.text() };
    return answer.status;
  };
  await expect.poll(ask).not.toBe(503);
  expect(answer.status, `${line}: ${answer.text}`).toBeLessThan(300);
  return JSON.parse(answer.text || 'null') as T;
}

test('the shop passes its own tests', async () => {
  const tests = run([
    '--import',
    'tsx',
    '--test',
    '--test-reporter=tap',
    'examples/shop/shop.test.ts',
  ]);
  expect(await tests.exit(), tests.log).toBe(0);
  expect(tests.stdout).toContain('# pass 6');
});

test('the shop starts on SQLite, sells seats as its README says, and stops', async () => {
  const args = ['--import', 'tsx', 'examples/shop/main.ts', join(newFolder(), 'shop.db')];
  const shop = run(args, { PORT: '0', CLUSTER_PORT: `${await freePort()}` });
  const [SHOP = ''] = await shop.until(/http:\S+/);
  const blocks = fences(readFileSync(join(ROOT, 'examples/shop/README.md'), 'utf8'));
  const curls = blocks.flatMap(({ code }) => code.split('\n').filter((line) => /^curl/.test(line)));
  for (const curl of curls) {
    const form = /^curl (?:-X (\w+) )?\$SHOP(\S+) -H 'x-user: (\w+)'(?: -d '(.*)')?$/;
    const [, method, path, user = '', body] = form.exec(curl) ?? [];
    const send = () =>
      call([SHOP], user, `${method ?? (body ? 'POST' : 'GET')} ${path}`, body && JSON.parse(body));
    // An order accepts `pay` once it holds its seats.
    await expect.poll(() => send().then(() => true)).toBe(true);
  }
  expect(curls).toHaveLength(6);
  await expect
    .poll(() => call([SHOP], 'admin', 'GET /admin/invoices'))
    .toEqual([{ order_id: 'o-1', customer: 'ann', cents: 1_900, refunded_cents: 0 }]);
  expect(await call([SHOP], 'ben', 'GET /shows/gig')).toEqual({ free: 98, centsPerSeat: 500 });
  await expect(call([SHOP], 'ben', 'GET /orders/o-1')).rejects.toThrow('not_found');
  shop.child.kill('SIGTERM');
  expect(await shop.exit(), shop.log).toBe(0);
  expect(shop.stderr).toBe('');
});

/** Runs what `npm run shop` runs, with further flags for Node.js. */
async function runScript(file: string, flags: readonly string[] = []): Promise<Program> {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const args = [...flags, ...scripts.shop.split(' ').slice(1), file];
  return run(args, { PORT: '0', CLUSTER_PORT: `${await freePort()}` });
}

/** The flags for a shop that is killed when it first sends a request to this path. */
function killedAt(path: string): string[] {
  const code = `const { fetch } = globalThis;
    globalThis.fetch = (url, request) =>
      String(url).endsWith('${path}') ? process.kill(process.pid, 'SIGKILL') : fetch(url, request);`;
  return ['--import', `data:text/javascript,${encodeURIComponent(code)}`];
}

test('the shop stops although a client keeps a connection busy', async () => {
  const shop = await runScript(join(newFolder(), 'shop.db'));
  const [ops = ''] = await shop.until(/http:\S+\/ops/);
  const socket = connect(Number(new URL(ops).port), '127.0.0.1').on('error', () => {});
  onTestFinished(() => void socket.destroy());
  const head = 'GET /orders HTTP/1.1\r\nhost: shop\r\n';
  socket.write(`${head}\r\n${head}`);
  await once(socket, 'data');
  const polls = setInterval(() => socket.write(`\r\n${head}`), 500);
  onTestFinished(() => clearInterval(polls));
  shop.child.kill('SIGINT');
  expect(await shop.exit(), shop.log).toBe(0);
});

test('a second shop stops cleanly, although npm repeats its Ctrl-C', async () => {
  const file = join(newFolder(), 'shop.db');
  const first = await runScript(file);
  await first.until(/The shop is open/);
  const code = `const { prototype } = (await import('node:http')).Server;
    const { close } = prototype;
    prototype.close = function () { process.kill(process.pid, 'SIGINT'); return close.call(this); };`;
  const second = await runScript(file, [
    '--import',
    `data:text/javascript,${encodeURIComponent(code)}`,
  ]);
  await second.until(/The shop is open/);
  second.child.kill('SIGINT');
  expect([await second.exit(), second.stderr]).toEqual([0, '']);
});

test.each([
  ['a first start', null, []],
  ['a kill at its first charge', '/charge', []],
  ['a kill at its first parcel', '/dispatch', []],
  ['a kill at its first refund, and an hour’s pause', '/refund', AN_HOUR_LATER],
])(
  'after %s, the console of `npm run shop` shows a sample order that is blocked by a halted shipment, and retrying the shipment unblocks it',
  async (_, path, flags) => {
    const file = join(newFolder(), 'shop.db');
    if (path) expect(await (await runScript(file, killedAt(path))).exit()).toBe('SIGKILL');
    const shop = await runScript(file, flags);
    const [ops = ''] = await shop.until(/http:\S+\/ops/);
    const invoices = () => call<unknown[]>([new URL(ops).origin], 'admin', 'GET /admin/invoices');
    await expect.poll(invoices).toHaveLength(27);
    const order = async () => {
      const response = await fetch(`${ops}/api/instance?machine=entity:orders&key=o-109`);
      return ((await response.json()) as Live<InstanceView>).view;
    };
    const error = 'The provider answers /dispatch with 422';
    await expect.poll(order).toMatchObject({ state: 'cancelling', blocker: { error } });
    const query = `machine=entity:shipments&key=${Object((await order())?.blocker).key}`;
    const post = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{}' };
    expect((await fetch(`${ops}/api/retry?${query}`, post)).status).toBe(200);
    await expect.poll(order).toMatchObject({ state: 'refunded', blocker: null });
  },
);

describePostgres('the shop on two processes', () => {
  const ROUNDS = ['a', 'b', 'c', 'd'];
  /**
   * The orders of one round: nine plain ones, two whose first charge fails, and one that is
   * refunded.
   */
  const ordersOf = (round: string) =>
    [1, 2, 3, 4, 5, 6, 7, 8, 9, '1-declined', '2-declined', 'refunded'].map((n) => `${round}-${n}`);
  const PAID = ROUNDS.flatMap(ordersOf).sort();
  const isRefunded = (order: string) => order.endsWith('-refunded');
  const isDeclined = (order: string) => order.endsWith('-declined');

  test('keeps charges, invoices, seats and history consistent through kills and a deploy', {
    timeout: 300_000,
  }, async () => {
    const server = await PostgresServer.start();
    onTestFinished(() => server.stop());
    const database = `postgres://test@localhost/postgres?host=${server.options.host}`;
    const folder = newFolder();
    // Bundles start in a fraction of the time that the sources take.
    await build({
      entryPoints: ['main', 'v2/main', 'v2/kinds'].map((name) =>
        join(ROOT, `examples/shop/${name}.ts`),
      ),
      outdir: folder,
      bundle: true,
      format: 'esm',
      platform: 'node',
      packages: 'external',
      tsconfigRaw: {},
    });
    const ports = [await freePort(), await freePort()];
    const nodePorts = [await freePort(), await freePort()];
    const urls = ports.map((port) => `http://127.0.0.1:${port}`);

    // While this is a list, the provider makes charges, and withholds their answers and webhooks.
    let withheld: (() => void)[] | null = null;
    const provider = await startProvider(urls, async () => {
      if (withheld) await new Promise<void>((release) => withheld?.push(release));
    });
    onTestFinished(() => provider.close());
    const start = async (place: number, main: string) => {
      const env = {
        PORT: `${ports[place]}`,
        CLUSTER_PORT: `${nodePorts[place]}`,
        PROVIDER_URL: provider.url,
      };
      const shop = run([join(folder, main), database], env);
      await shop.until(/The shop is open/);
      return shop;
    };
    const cli = async (command: string) => {
      const program = run([
        'dist/cli/main.js',
        command,
        join(folder, 'v2/kinds.js'),
        '--store',
        database,
      ]);
      expect(await program.exit(), program.log).toBe(0);
    };
    const shops = await Promise.all([start(0, 'main.js'), start(1, 'main.js')]);

    const stateOf = async (order: string) => {
      const { value } = await call<{ value: string | object }>(urls, 'ann', `GET /orders/${order}`);
      return typeof value === 'string' ? value : 'unpaid';
    };
    const reaches = (order: string, state: string) =>
      expect.poll(() => stateOf(order), { interval: 200, message: order }).toBe(state);
    const wish = (order: string, type: string, key = type) =>
      call(urls, 'ann', `POST /orders/${order}/events`, { type }, key);
    const place = async (order: string, state = 'unpaid') => {
      await call(urls, 'ann', `PUT /orders/${order}`, {
        show: 'gig',
        seats: 2,
        extras: ['programme', 'vinyl'],
      });
      await reaches(order, state);
    };
    const finish = async (order: string) => {
      if (isDeclined(order)) {
        await reaches(order, 'unpaid');
        await wish(order, 'pay', 'again');
      }
      await reaches(order, 'paid');
      if (!isRefunded(order)) return;
      await expect.poll(() => provider.parcels).toContain(`${order} programme`);
      await wish(order, 'refund');
      await reaches(order, 'refunded');
    };
    /**
     * Pays the orders of a round, and replaces one shop process. When the signal arrives, the
     * provider has just answered half of the charges, and still withholds the other answers.
     */
    const payAndReplace = async (
      round: string,
      at: number,
      signal: NodeJS.Signals,
      main: string,
    ) => {
      const orders = ordersOf(round);
      const releases: (() => void)[] = [];
      withheld = releases;
      await Promise.all(orders.map((order) => wish(order, 'pay')));
      await expect.poll(() => releases.length).toBeGreaterThanOrEqual(orders.length);
      for (const release of releases.splice(0, orders.length / 2)) release();
      await Promise.any(orders.map((order) => call(urls, 'ann', `GET /orders/${order}`)));
      shops[at]?.child.kill(signal);
      await shops[at]?.exit();
      shops[at] = await start(at, main);
      withheld = null;
      for (const release of releases) release();
      await Promise.all(orders.map(finish));
    };

    await call(urls, 'admin', 'PUT /admin/shows/gig', { capacity: 101, centsPerSeat: 500 });
    await Promise.all([...PAID, 'cancelled', 'waiting'].map((order) => place(order)));
    await place('late', 'unavailable');
    await wish('cancelled', 'cancel');
    await payAndReplace('a', 0, 'SIGKILL', 'main.js');
    await cli('check');
    await payAndReplace('b', 1, 'SIGKILL', 'v2/main.js');
    await payAndReplace('c', 0, 'SIGTERM', 'v2/main.js');
    await payAndReplace('d', 1, 'SIGKILL', 'v2/main.js');
    await cli('migrate');

    // Each order has paid once, although the provider was asked for some charges again.
    const charges = [...provider.charges.values()];
    const ordersWith = (ok: boolean) =>
      charges.flatMap((each) => (each.ok === ok ? each.order : [])).sort();
    expect(ordersWith(true)).toEqual(PAID);
    expect(ordersWith(false)).toEqual(PAID.filter(isDeclined));
    expect(new Set(charges.map(({ cents }) => cents))).toEqual(new Set([5_100]));
    expect(charges.some(({ calls }) => calls > 1)).toBe(true);
    // Of the two extras, the programme book ships immediately and so is not refunded. The recording
    // ships only after a day.
    expect([...provider.refunds].sort()).toEqual(PAID.filter(isRefunded).map((id) => [id, 4_200]));
    await expect
      .poll(() => [...provider.parcels].sort())
      .toEqual(PAID.map((id) => `${id} programme`).sort());

    const client = new pg.Client(server.options);
    await client.connect();
    onTestFinished(() => client.end());
    const rows = async (text: string) => (await client.query({ text, rowMode: 'array' })).rows;
    await expect.poll(() => rows('select kind, key from chartmesh_inbox')).toEqual([]);
    expect(await rows('select * from invoices order by order_id collate "C"')).toEqual(
      PAID.map((order) => [order, 'ann', 5_100, isRefunded(order) ? 4_200 : 0]),
    );
    expect(
      await rows(`select state, count(*)::int from chartmesh_entity where kind = 'shipments'
        group by state order by state`),
    ).toEqual([
      ['cancelled', 4],
      ['preparing', 44],
      ['shipped', 48],
    ]);
    expect(await rows('select kind, key from chartmesh_dead')).toEqual([]);
    expect((await rows('select * from payments')).sort()).toEqual(
      charges.map(({ id, order, ok }) => [id, order, Number(ok)]).sort(),
    );

    const { context } = await call<{ context: object }>(urls, 'admin', 'GET /admin/shows/gig');
    const sold = Object.fromEntries(
      PAID.flatMap((order) => (isRefunded(order) ? [] : [[order, 2]])),
    );
    expect(context).toEqual({ capacity: 101, centsPerSeat: 500, held: { waiting: 2 }, sold });
    expect(await call(urls, 'admin', 'GET /admin/overview')).toEqual({
      unpaid: 1,
      slow: [],
      halted: [],
      refused: [],
    });
    const listed = await call<{ context: { currency: string; placedAt: number } }[]>(
      urls,
      'ann',
      'GET /orders',
    );
    const times = listed.map((order) => order.context.placedAt);
    expect(times).toEqual(times.toSorted((a, b) => b - a));
    expect(times[0]).toBeGreaterThan(times.at(-1) ?? Number.NaN);
    expect(listed.map((order) => order.context.currency)).toEqual(
      Array(PAID.length + 3).fill('EUR'),
    );

    for (const order of PAID) {
      const text = JSON.stringify(await call(urls, 'admin', `GET /admin/orders/${order}/history`));
      const steps: readonly Step[] = JSON.parse(text.replaceAll('awaitingPayment', 'unpaid'));
      const payment = ['ann pay', 'provider settled'];
      expect(
        steps.map(({ seq }) => seq),
        order,
      ).toEqual(steps.map((_, at) => at + 1));
      expect(
        steps.map(({ from }) => from),
        order,
      ).toEqual([null, ...steps.slice(0, -1).map(({ to }) => to)]);
      expect(
        steps.flatMap(({ by, event }) =>
          by === null || event.type.includes('shipment') ? [] : `${by} ${event.type}`,
        ),
        order,
      ).toEqual([
        'ann xstate.init',
        ...payment,
        ...(isDeclined(order) ? payment : []),
        ...(isRefunded(order) ? ['ann refund'] : []),
      ]);
      expect(
        steps.flatMap(({ emitted }) => emitted),
        order,
      ).toEqual([
        { type: 'sold', customer: 'ann', cents: 5_100 },
        ...(isRefunded(order) ? [{ type: 'refunded', cents: 4_200 }] : []),
      ]);
    }
  });
});
