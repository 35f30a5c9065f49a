/** Runs the code blocks of docs/guides, and the transaction adapters, with the real frameworks. */
import { copyFileSync, existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { blockOf, everyBlockOf } from '../../harness/manual/blocks.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { freePort } from '../support/free-port.ts';
import { describePostgres } from '../support/postgres-server.ts';
import { emptyProject } from './empty-project.ts';
import { frameworkProject, ORDER } from './framework-project.ts';
import { packedTarball, type Tarball } from './packed.ts';

/** The first test installs the frameworks. */
const LONG = { timeout: 900_000 };

let tarball: Tarball;
beforeAll(() => {
  tarball = packedTarball();
});

/** Each request has its own connection, so that pm2 can pass it to any process. */
async function get(port: number, path = '/'): Promise<string> {
  const headers = { connection: 'close' };
  return (await fetch(`http://127.0.0.1:${port}${path}`, { headers })).text();
}

describePostgres('the guide', () => {
  test(
    'for NestJS has code that compiles, finishes a running charge on SIGTERM despite an open page, and passes its Jest test',
    LONG,
    async () => {
      const app = await frameworkProject(tarball.path, 'commonjs');
      app.writeBlocks(
        ...everyBlockOf('docs/guides/nestjs.md', 'ts'),
        ...everyBlockOf('docs/guides/nestjs.md', 'js'),
      );
      const compilerOptions = {
        ...{
          module: 'commonjs',
          target: 'es2023',
          rootDir: 'src',
          outDir: 'dist',
          strict: true,
          skipLibCheck: true,
        },
        ...{ experimentalDecorators: true, emitDecoratorMetadata: true, esModuleInterop: true },
        types: ['node', 'jest'],
      };
      app.write('tsconfig.json', JSON.stringify({ compilerOptions, include: ['src'] }));
      app.write(
        'src/bank.ts',
        `export class Bank {
        async charge(cents: number, _key: string) {
          const signalled = new Promise((resolve) => process.once('SIGTERM', resolve));
          console.log('charging', cents);
          await signalled;
        }
      }`,
      );
      app.write(
        'src/api.ts',
        `import { expose, web } from 'chartmesh/web';
      import type { Orders } from './orders.module';
      export let api: { close(): void };
      export function serve({ all }: Orders) {
        const orders = expose(all, { read: () => true, view: () => ({}) });
        return (api = web({ caller: () => ({ id: 'ann' }), kinds: { orders } }));
      }`,
      );
      app.write(
        'src/main.ts',
        `import { Module } from '@nestjs/common';
      import { NestFactory } from '@nestjs/core';
      import { toNode } from 'chartmesh/web';
      import { serve } from './api';
      import { HttpShutdown } from './http-shutdown';
      import { Orders, OrdersModule } from './orders.module';
      @Module({ imports: [OrdersModule], providers: [HttpShutdown] })
      class AppModule {}
      void NestFactory.create(AppModule, { logger: false }).then(async (app) => {
        app.use('/api', toNode(serve(app.get(Orders))));
        await app.enableShutdownHooks().listen(0, '127.0.0.1');
        console.log(await app.getUrl());
        const order = await app.get(Orders).all.create('o-17', { cents: 900 });
        console.log('state', (await order.snapshot())?.value);
      });`,
      );
      await app.run('node_modules/typescript/bin/tsc');
      const first = app.start(['dist/main.js']);
      await Promise.all([first.until(/charging 900/), first.until(/state charging/)]);
      const page = await fetch(`${(await first.until(/http:\S+/))[0]}/api/watch`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ entities: [{ kind: 'orders', key: 'o-17' }] }),
      });
      expect(page.status).toBe(200);
      first.child.kill('SIGTERM');
      await Promise.all([first.exit(), page.text()]);
      const second = app.start(['dist/main.js']);
      expect((await second.until(/state (\w+)/))[1]).toBe('paid');
      second.dispose();
      const jest = await app.run(
        '--experimental-vm-modules',
        'node_modules/jest/bin/jest.js',
        '--cacheDirectory=.jest',
      );
      expect(jest.stderr).toContain('1 passed, 1 total');
    },
  );

  test(
    'for Vite has a dev server that runs the changed machine after each save',
    LONG,
    async () => {
      const [app, port] = [await frameworkProject(tarball.path), await freePort()];
      app.writeBlocks(...everyBlockOf('docs/guides/vite.md', 'js'));
      app.write('order.js', ORDER);
      const flags = ['--host', '127.0.0.1', '--port', `${port}`];
      await app.start(['node_modules/vite/bin/vite.js', ...flags]).until(/ready in/);
      expect(await get(port, '/price')).toBe('100');
      for (const price of ['200', '300']) {
        app.write('order.js', ORDER.replace('100', price));
        await expect.poll(() => get(port, '/price')).toBe(price);
      }
    },
  );

  test(
    'for bundling produces a single file that continues the entities which the unbundled program stored',
    LONG,
    async () => {
      const app = await frameworkProject(tarball.path);
      app.writeBlocks(blockOf('docs/guides/bundling.md', 'esbuild'));
      app.write('order.js', ORDER);
      app.write(
        'server.js',
        `import { Cluster } from 'chartmesh';
      import { entities, postgresStore } from 'chartmesh/durable';
      import { orderKind } from './order.js';
      await Cluster.start({ store: postgresStore(process.env.DATABASE_URL) });
      console.log(await entities(Cluster, orderKind).get('o-17').ask({ type: 'add' }));
      await Cluster.stop();`,
      );
      expect((await app.run('server.js')).stdout).toBe('1\n');
      await app.run('build.js');
      const elsewhere = emptyProject();
      copyFileSync(join(app.folder, 'dist/server.mjs'), join(elsewhere, 'server.mjs'));
      const bundle = app.start(['server.mjs'], elsewhere);
      expect([await bundle.exit(), bundle.stdout], bundle.log).toEqual([0, '2\n']);
    },
  );

  /** Runs the server in pm2. `reload` calls `request` until each process has been replaced. */
  async function startPm2(server: string, config = blockOf('docs/guides/pm2.md', 'exec_mode')) {
    const [app, port] = [await frameworkProject(tarball.path), await freePort()];
    app.writeBlocks(server, config);
    app.write('order.js', ORDER);
    app.env.PORT = `${port}`;
    const pm2 = (...args: readonly string[]) => app.run('node_modules/pm2/bin/pm2', ...args);
    onTestFinished(async () => {
      const file = join(app.folder, '.pm2/pm2.pid');
      if (!existsSync(file)) return;
      // On SIGTERM the daemon stops its processes, and then removes the file.
      process.kill(Number(readFileSync(file, 'utf8')), 'SIGTERM');
      await expect.poll(() => existsSync(file)).toBe(false);
    });
    const lines = blockOf('docs/guides/pm2.md', 'pm2 reload').trim().split('\n');
    const [start = [], reload = []] = lines.map((line) => line.split(' ').slice(1));
    const pids = async () => (await pm2('pid', 'shop')).stdout.trim().split('\n');
    await pm2(...start);
    return {
      port,
      pm2,
      async reload(request: () => Promise<void>) {
        const before = await pids();
        let isReloading = true;
        const reloaded = pm2(...reload).finally(() => {
          isReloading = false;
        });
        while (isReloading) await request();
        await reloaded;
        expect(new Set([...before, ...(await pids())]).size).toBe(4);
        expect(readFileSync(join(app.folder, '.pm2/pm2.log'), 'utf8')).not.toContain('code [1]');
      },
    };
  }

  test('for pm2 keeps one cluster through reloads, without a store', LONG, async () => {
    const offset = (await freePort()) - 4001;
    const server = blockOf('docs/guides/pm2.md', 'lastPort');
    const { port, reload } = await startPm2(
      server.replace(/40\d\d/g, (at) => `${Number(at) + offset}`),
    );
    // The first reload moves the nodes to higher ports, because the old processes still hold
    // theirs. The second moves them back.
    for (const _ of [1, 2]) {
      await reload(async () => expect(await get(port)).toMatch(/^peers: [123]$/));
      await expect.poll(() => get(port)).toBe('peers: 1');
    }
  });

  test(
    'for pm2 starts and reloads processes that wait for each other with `waitForNodes: 2`',
    LONG,
    async () => {
      const offset = (await freePort()) - 4001;
      const server = blockOf('docs/guides/pm2.md', 'lastPort')
        .replace(/40\d\d/g, (at) => `${Number(at) + offset}`)
        .replace('lastPort', 'waitForNodes: 2, lastPort');
      const config = blockOf('docs/guides/pm2.md', 'exec_mode').replace('wait_ready: true,', '');
      const { port, reload } = await startPm2(server, config);
      await expect.poll(() => get(port).catch(String)).toBe('peers: 1');
      await reload(async () => expect(await get(port)).toMatch(/^peers: [123]$/));
    },
  );

  test('for pm2 answers every request to an entity during a reload', LONG, async () => {
    const { port, reload } = await startPm2(blockOf('docs/guides/pm2.md', 'postgresStore'));
    let count = 0;
    await reload(async () => expect(await get(port)).toBe(`${++count}`));
  });

  test.for([
    ['spares a child process with `treekill: false`', 'treekill: false,', 'finished'],
    ['signals a child process without `treekill: false`', '', 'SIGINT'],
  ] as const)('for pm2 %s', LONG, async ([, setting, outcome]) => {
    const server = `// server.js
      import { spawn } from '${new URL('../../harness/child-process.mjs', import.meta.url)}';
      import { createServer } from 'node:http';
      import { Cluster } from 'chartmesh';
      import { memoryStore } from 'chartmesh/durable';
      await Cluster.start({ store: memoryStore(), stopOnSignals: true });
      const server = createServer((_, response) => {
        const child = spawn('cat').on('exit', (_, signal) => response.end(signal ?? 'finished'));
        setInterval(() => server.listening || child.stdin.destroy(), 20);
        response.flushHeaders();
      }).listen(process.env.PORT, '127.0.0.1', () => process.send('ready'));`;
    const config = blockOf('docs/guides/pm2.md', 'exec_mode').replace('treekill: false,', setting);
    const { port, pm2 } = await startPm2(server, config);
    const response = await fetch(`http://127.0.0.1:${port}`);
    await pm2('stop', 'shop');
    expect(await response.text()).toBe(outcome);
  });

  describeBrowser('for Vue and Svelte', () => {
    test('a click in the Vue page updates the Svelte page, and vice versa', LONG, async () => {
      const [app, port] = [await frameworkProject(tarball.path), await freePort()];
      app.writeBlocks(
        blockOf('docs/guides/vue-and-svelte.md', '// client.js'),
        blockOf('docs/guides/vue-and-svelte.md', 'Order.vue'),
        blockOf('docs/guides/vue-and-svelte.md', 'Order.svelte'),
      );
      app.write('order.js', ORDER);
      app.write(
        'index.html',
        `<main></main><script type="module">
          import { createApp } from 'vue';
          import { mount } from 'svelte';
          import VueOrder from './Order.vue';
          import SvelteOrder from './Order.svelte';
          const [target, props] = [document.querySelector('main'), { id: 'o-17' }];
          if (location.search === '?vue') createApp(VueOrder, props).mount(target);
          else mount(SvelteOrder, { target, props });
        </script>`,
      );
      app.write(
        'server.js',
        `import { svelte } from '@sveltejs/vite-plugin-svelte';
        import vue from '@vitejs/plugin-vue';
        import { Cluster } from 'chartmesh';
        import { entities, memoryStore } from 'chartmesh/durable';
        import { expose, toNode, web } from 'chartmesh/web';
        import { build, preview } from 'vite';
        import { orderKind } from './order.js';
        await build({ plugins: [vue(), svelte()] });
        await Cluster.start({ store: memoryStore() });
        const all = entities(Cluster, orderKind);
        await all.get('o-17').ask({ type: 'add' });
        const rules = { read: () => true, send: () => true, view: ({ context }) => context };
        const orders = expose(all, { ...rules, events: { add: null } });
        const api = toNode(web({ caller: () => ({ id: 'ann' }), kinds: { orders } }));
        const configurePreviewServer = (server) => void server.middlewares.use('/api', api);
        const plugins = [{ name: 'api', configurePreviewServer }];
        await preview({ plugins, preview: { host: '127.0.0.1', port: ${port} } });
        console.log('serving');`,
      );
      await app.start(['server.js']).until(/serving/, 240_000);
      const browser = await openBrowser();
      onTestFinished(() => browser.close());
      const open = async (framework: string) => {
        const page = await browser.newPage();
        await page.goto(`http://127.0.0.1:${port}/?${framework}`);
        return page.getByRole('button');
      };
      const buttons = [await open('vue'), await open('svelte')];
      const labels = () =>
        Promise.all(buttons.map(async (button) => (await button.textContent())?.trim()));
      await buttons[0]?.click();
      await expect.poll(labels).toEqual(['2 items', '2 items']);
      await buttons[1]?.click();
      await expect.poll(labels).toEqual(['3 items', '3 items']);
    });
  });
});

describePostgres('the transaction adapters', () => {
  const SCHEMA = `
    generator client {
      provider = "prisma-client"
      output   = "./generated"
      importFileExtension = "js"
    }
    datasource db {
      provider = "postgresql"
    }
    model Payment {
      id    String @id
      order String
      @@map("payments")
    }`;

  test(
    'for Prisma 7, Postgres.js, Drizzle and Kysely compile, and deliver a post only if its transaction commits',
    LONG,
    async () => {
      const app = await frameworkProject(tarball.path);
      app.write('schema.prisma', SCHEMA);
      // `generate` does not run the schema engine, but would download it unless one is named.
      app.env.PRISMA_SCHEMA_ENGINE_BINARY = '/bin/true';
      app.env.HOME = app.folder;
      await app.run('node_modules/prisma/build/index.js', 'generate', '--no-hints');
      const drizzle = blockOf('docs/guides/transactions.md', 'drizzle-orm');
      const cases = [
        [
          'const prisma = new PrismaClient({ adapter: new PrismaPg(pool) })',
          blockOf('docs/guides/transactions.md', 'With Prisma 7'),
        ],
        ['const sql = postgres(options)', blockOf('docs/guides/transactions.md', 'fromPostgresJs')],
        ['const db = drizzleOnPg(pool)', drizzle],
        ['const db = drizzleOnPostgresJs(postgres(options))', drizzle],
        [
          'const db = new Kysely<{ payments: typeof payment }>({ dialect: new PostgresDialect({ pool }) })',
          blockOf('docs/guides/transactions.md', 'kysely'),
        ],
      ] as const;
      const IMPORT = /^import .*$/gm;
      const imports = new Set(cases.flatMap(([, block]) => block.match(IMPORT) ?? []));
      const functions = cases.map(
        ([setup, block]) => `async () => { ${setup}; ${block.replace(IMPORT, '')} }`,
      );
      app.write('order.ts', ORDER);
      app.write(
        'main.ts',
        `${[...imports].join('\n')}
      import { PrismaPg } from '@prisma/adapter-pg';
      import { Cluster } from 'chartmesh';
      import { entities, postgresStore } from 'chartmesh/durable';
      import { drizzle as drizzleOnPg } from 'drizzle-orm/node-postgres';
      import { pgTable, text } from 'drizzle-orm/pg-core';
      import { drizzle as drizzleOnPostgresJs } from 'drizzle-orm/postgres-js';
      import { Kysely, PostgresDialect } from 'kysely';
      import pg from 'pg';
      import postgres from 'postgres';
      import { PrismaClient } from './generated/client.js';
      import { orderKind } from './order.js';
      const options = ${JSON.stringify(app.server.options)};
      const pool = new pg.Pool(options);
      // A repeated payment fails only at its commit, after the post.
      await pool.query('create table payments (id text unique initially deferred, "order" text)');
      const payments = pgTable('payments', { id: text(), order: text() });
      const payment = { id: '', order: '' };
      await Cluster.start({ store: postgresStore(pool) });
      const orders = entities(Cluster, orderKind);
      for (const [at, pay] of [${functions.join()}].entries()) {
        payment.id = payment.order = 'o-' + at;
        await pay();
        const second = await pay().then(() => 'committed', () => 'failed');
        // The dead letter of a last post shows that all earlier posts have run.
        await orders.get(payment.order).post({ type: 'last' });
        while ((await orders.deadLetters({ key: payment.order })).length === 0);
        console.log(second, (await orders.get(payment.order).snapshot())?.context.items);
      }
      process.exit();`,
      );
      const flags = '--strict --skipLibCheck --module nodenext --target es2023 --types node';
      await app.run('node_modules/typescript/bin/tsc', 'main.ts', ...flags.split(' '));
      expect((await app.run('main.js')).stdout).toBe('failed 1\n'.repeat(5));
    },
  );

  test('compile with Prisma 8, and post only in a transaction that commits', LONG, async () => {
    const app = await frameworkProject(
      tarball.path,
      'module',
      'test/package/prisma-8/package.json',
    );
    const [imports, ...pay] = blockOf('docs/guides/transactions.md', 'With Prisma 8').split('\n');
    app.write('order.ts', ORDER);
    app.write(
      'main.ts',
      `${imports}
      import { defineContract, postgres15, postgresDriver } from '@prisma/orm-postgres/contract-builder';
      import postgres from '@prisma/orm-postgres/runtime';
      import { Cluster } from 'chartmesh';
      import { entities, postgresStore } from 'chartmesh/durable';
      import pg from 'pg';
      import { orderKind } from './order.js';
      const contract = defineContract(
        { requiredCapabilities: [...postgres15, ...postgresDriver] },
        ({ field, model, type }) => {
          const fields = { id: field.column(type.String()).id(), order: field.column(type.String()) };
          return { models: { Payment: model('Payment', { fields }) } };
        },
      );
      const url = process.env.DATABASE_URL ?? '';
      const db = postgres({ contract, url });
      // A repeated payment fails only at its commit, after the post.
      await new pg.Pool({ connectionString: url }).query(
        'create table "Payment" (id text unique initially deferred, "order" text)',
      );
      // The adapter must not take the $1 in this name for a parameter.
      await Cluster.start({ store: postgresStore(url, { schema: 'mesh$1' }) });
      const orders = entities(Cluster, orderKind);
      const payment = { id: 'p-1', order: "o-'1" };
      const order = orders.get(payment.order);
      const pay = async () => { ${pay.join('\n')} };
      await pay();
      console.log(await pay().then(() => 'committed', () => 'failed'));
      await db.transaction(async (trx) => {
        const post = () => order.post({ type: 'settled' }, { tx: fromPrisma(trx), once: 'again' });
        await Promise.all([post(), post()]);
      });
      const outside = order.post({ type: 'settled' }, { tx: fromPrisma(db) });
      console.log(await outside.catch((error) => error.reason));
      // The dead letter of a last post shows that all earlier posts have run.
      await order.post({ type: 'last' });
      while ((await orders.deadLetters({ key: payment.order })).length === 0);
      console.log((await order.snapshot())?.context.items);
      process.exit();`,
    );
    const flags = '--strict --skipLibCheck --module nodenext --target es2023 --types node';
    await app.run('node_modules/typescript/bin/tsc', 'main.ts', ...flags.split(' '));
    expect((await app.run('main.js')).stdout).toBe('failed\nnot_open\n2\n');
  });
});
