/**
 * Tests the built package in a minified bundle, in a program that is built with different tools,
 * and in a process that loads two copies of it.
 */
import { cpSync, mkdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { expect, onTestFinished, test } from 'vitest';
import { Program } from '../support/program.ts';
import { emptyProject } from './empty-project.ts';
import { ROOT } from './packed.ts';

/** A project with one copy of the build under each name. Its other packages are the checkout's. */
function projectWith(files: Record<string, string>, ...copies: readonly string[]): string {
  const folder = emptyProject({ 'package.json': '{ "type": "module" }', ...files });
  for (const name of copies) {
    const home = join(folder, 'node_modules', name);
    mkdirSync(home, { recursive: true });
    for (const part of ['dist', 'package.json']) {
      cpSync(join(ROOT, part), join(home, part), { recursive: true });
    }
    symlinkSync(join(ROOT, 'node_modules'), join(home, 'node_modules'));
  }
  for (const name of ['xstate', 'tsx']) {
    symlinkSync(join(ROOT, 'node_modules', name), join(folder, 'node_modules', name));
  }
  return folder;
}

async function run(cwd: string, ...args: readonly string[]): Promise<readonly string[]> {
  const program = new Program(args, { cwd });
  onTestFinished(() => program.dispose());
  expect(await program.exit(), program.log).toBe(0);
  return program.stdout.trim().split('\n');
}

async function minify(folder: string, entry: string): Promise<string> {
  const outfile = join(folder, 'node_modules/chartmesh/bundle.js');
  const external = ['pg', 'msgpackr', '@nats-io/*', 'elkjs'];
  const options = { bundle: true, minify: true, platform: 'node', format: 'esm' } as const;
  await build({ ...options, entryPoints: [join(folder, entry)], outfile, external });
  return outfile;
}

test('every error class keeps its name in a minified bundle', async () => {
  const main = `
    import * as core from 'chartmesh';
    import * as durable from 'chartmesh/durable';
    import * as sharding from 'chartmesh/sharding';
    import * as testing from 'chartmesh/testing';
    import * as web from 'chartmesh/web';
    const all = Object.entries({ ...core, ...durable, ...sharding, ...testing, ...web });
    const classes = all.filter(([, each]) => each.prototype instanceof Error);
    console.log('renamed:', classes.filter(([name, each]) => each.name !== name).join());
    const error = new durable.EntityError('orders/o-1', 'halted', 'no');
    console.log(error.name, classes.flatMap(([name, each]) => (each.is(error) ? name : [])).join());`;
  const folder = projectWith({ 'main.js': main }, 'chartmesh');
  expect(await run(folder, await minify(folder, 'main.js'))).toEqual([
    'renamed: ',
    'EntityError ClusterError,EntityError',
  ]);
});

test('a machine, a kind and error classes from a second copy of the package work with a cluster of the first copy', async () => {
  const main = `
    import { createCluster } from 'chartmesh';
    import { entities, memoryStore } from 'chartmesh/durable';
    import { defineKind, EntityError, StoreError } from 'second/durable';
    import { askEntity, entity, reply, step } from 'second/machine';
    import { assign, sendTo, setup } from 'xstate';
    const machine = setup({
      actors: { charge: step(async () => 5), price: askEntity('orders', 'price') },
    }).createMachine({
      context: {},
      initial: 'open',
      on: { price: { actions: reply(() => 100) } },
      states: {
        open: {
          on: {
            share: { actions: assign({ peer: () => entity('orders', 'b') }) },
            forward: { actions: sendTo(({ context }) => context.peer, { type: 'pay' }) },
            pay: 'charging',
          },
        },
        charging: { invoke: { src: 'charge', onDone: 'asking' } },
        asking: {
          invoke: {
            src: 'price',
            input: { key: 'a', payload: {} },
            onDone: { target: 'paid', actions: assign({ cents: ({ event }) => event.output }) },
          },
        },
        paid: { type: 'final' },
      },
      output: ({ context }) => context.cents,
    });
    const cluster = createCluster();
    await cluster.start({ store: memoryStore(), host: '127.0.0.1' });
    const orders = entities(cluster, defineKind({ name: 'orders', machine }));
    const [a, b] = [await orders.create('a'), await orders.create('b')];
    console.log(await a.ask({ type: 'price' }));
    await a.ask({ type: 'share' });
    await a.ask({ type: 'forward' });
    console.log(await b.result({ timeoutMs: 30_000 }));
    const error = await a.ask({ type: 'unknown' }).catch((error) => error);
    console.log(error instanceof EntityError, EntityError.is(error), error instanceof StoreError);
    await cluster.stop();`;
  const folder = projectWith({ 'main.js': main }, 'chartmesh', 'second');
  expect(await run(folder, 'main.js')).toEqual(['100', '100', 'true true false']);
});

test('calls that cannot mix two copies of the package fail immediately, and their errors name the bundler setting to change', async () => {
  const main = `
    import { Cluster } from 'chartmesh';
    import { defineKind, entities, memoryStore } from 'chartmesh/durable';
    import { expose } from 'chartmesh/web';
    import * as core from 'second';
    import * as durable from 'second/durable';
    import * as second from 'second/web';
    import { createMachine } from 'xstate';
    const kind = defineKind({ name: 'orders', machine: createMachine({}) });
    const options = { store: memoryStore(), host: '127.0.0.1', ifRunning: 'keep' };
    const rules = { read: () => true, view: () => null, events: {} };
    const [orders, idle] = [entities(Cluster, kind), durable.entities(core.Cluster, kind)];
    await Cluster.start(options);
    for (const call of [
      () => idle.started,
      () => idle.get('a').ask({ type: 'pay' }),
      () => idle.get('a').post({ type: 'pay' }),
      () => core.Cluster.start(options),
      () => core.Cluster.getLocalNodeId(),
      () => durable.entities(Cluster, kind),
      () => second.expose(orders, rules),
      () => second.web({ caller: () => null, kinds: { orders: expose(orders, rules) } }),
    ]) {
      const { code, message } = await (async () => call())().catch((error) => error);
      console.log(code, message.includes("serverExternalPackages: ['chartmesh']"));
    }
    await Cluster.stop();`;
  expect(await run(projectWith({ 'main.js': main }, 'chartmesh', 'second'), 'main.js')).toEqual([
    'INVALID_ENTITY_OPTION true',
    'INVALID_ENTITY_OPTION true',
    'INVALID_ENTITY_OPTION true',
    'INVALID_CLUSTER_CONFIG true',
    'CLUSTER_NOT_STARTED true',
    'INVALID_ARGUMENT true',
    'INVALID_WEB_OPTION true',
    'INVALID_WEB_OPTION true',
  ]);
});

test('inline actions interrupted by a crash run after a restart with another build of the program (tsc, tsx or minified)', async () => {
  const mail = `
    export const mailer = { send: (text: string) => console.log(text) };
    export function charge(order: string): void {
      console.log('charge', order);
      if (process.argv[2] === 'crash') process.exit();
    }`;
  const main = `
    import { Cluster } from 'chartmesh';
    import { check, defineKind, entities, sqliteStore } from 'chartmesh/durable';
    import { createMachine } from 'xstate';
    import { charge, mailer } from './mail.js';
    const machine = createMachine({
      context: { id: 'o-1' },
      entry: [
        ({ context }) => charge(context.id),
        ({ context }) => {
          // A comment that isn't in every build.
          const line = (id: string): string => 'Danke schön, ' + id;
          if (context.id !== undefined) mailer.send(line(context.id));
        },
      ],
    });
    const [kind, store] = [defineKind({ name: 'orders', machine }), sqliteStore('orders.db')];
    if (process.argv[2] === 'check') console.log((await check(kind, { store })).ok);
    else {
      await Cluster.start({ store, host: '127.0.0.1', logger: false });
      await entities(Cluster, kind).create('o-1');
      await Cluster.stop();
    }`;
  const folder = projectWith({ 'main.ts': main, 'mail.ts': mail }, 'chartmesh');
  const tsc = join(ROOT, 'node_modules/typescript/bin/tsc');
  await run(folder, tsc, 'main.ts', '--noCheck', '--module', 'nodenext', '--outDir', 'out');
  const builds = [
    ['out/main.js'],
    ['--import', 'tsx', 'main.ts'],
    [await minify(folder, 'main.ts')],
  ];
  for (const [at, first] of builds.entries()) {
    const [second = [], third = []] = [builds[(at + 1) % 3], builds[(at + 2) % 3]];
    for (const end of ['', '-wal', '-shm'])
      rmSync(join(folder, `orders.db${end}`), { force: true });
    expect(await run(folder, ...first, 'crash')).toEqual(['charge o-1']);
    expect(await run(folder, ...third, 'check')).toEqual(['true']);
    expect(await run(folder, ...second)).toEqual(['charge o-1', 'Danke schön, o-1']);
  }
});
