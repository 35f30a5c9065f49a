/** Processes of releases that are too old to run beside today's build are refused without harm. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { run } from '../../harness/child-process.mjs';
import { freePort } from '../support/free-port.ts';
import { Program } from '../support/program.ts';
import type { App, AppScene } from './app.ts';
import { type Build, folderOf } from './member.ts';
import { describePostgresClusters, describeStores, SECRET, stop } from './mixed-cluster.ts';
import { describeRelease } from './release.ts';

/** The newest release whose greeting is refused. */
const OLD = '1.3.0';
/** The messages tell users to deploy this release first. */
const REMEDY = /release 2\.0\.0 first/;

const NODE = `
  import { Cluster } from 'chartmesh';
  const [clusterSecret, port, ...seeds] = process.argv.slice(1);
  Cluster.events$.subscribe(({ type, reason }) => console.log(type, reason));
  await Cluster.start({ nodeName: 'n', host: '127.0.0.1', port: Number(port), clusterSecret, seeds });
  console.log('started');`;

const GUEST = `
  import { createGuest } from 'chartmesh';
  const [clusterSecret, seeds] = process.argv.slice(1);
  await createGuest({ clusterSecret, seeds }).then(
    (guest) => guest.stop(),
    ({ reason, message }) => console.log(reason, message),
  );`;

function start(build: Build, source: string, args: readonly string[]): Program {
  const options = { cwd: folderOf(build) };
  const program = new Program(['--input-type=module', '-e', source, SECRET, ...args], options);
  onTestFinished(() => program.dispose());
  return program;
}

async function startNode(build: Build, ...seeds: string[]) {
  const port = await freePort();
  const node = start(build, NODE, [`${port}`, ...seeds]);
  await node.until(/^started$/m);
  return Object.assign(node, { address: `127.0.0.1:${port}` });
}

async function outputOfGuest(build: Build, seed: string): Promise<string> {
  const guest = start(build, GUEST, [seed]);
  await guest.exit();
  return guest.stdout;
}

function command(build: Build, seed: string, ...args: string[]) {
  const env = { ...process.env, CHARTMESH_SECRET: SECRET, CHARTMESH_SEEDS: seed };
  return run(process.execPath, [join(folderOf(build), 'dist/cli/main.js'), ...args], { env });
}

const REFUSAL = /^peer\.refused version$/m;

describeRelease(OLD, 'today’s node refuses the processes of release', () => {
  test('a node stays alone', async () => {
    const today = await startNode('today');
    const old = await startNode(OLD, today.address);
    await today.until(REFUSAL);
    await old.until(REFUSAL);
    expect(today.stdout + old.stdout).not.toContain('node.up');
  });

  test('a guest fails with the reason `version`', async () => {
    const today = await startNode('today');
    expect(await outputOfGuest(OLD, today.address)).toMatch(/^version /);
    await today.until(REFUSAL);
  });

  test('a command fails', async () => {
    const today = await startNode('today');
    const { status, stdout } = await command(OLD, today.address, 'ls', 'nodes');
    expect([status === 0, stdout]).toEqual([false, '']);
    await today.until(REFUSAL);
  });
});

describeRelease(OLD, 'today’s processes refuse a node of release', () => {
  test('a node stays alone, and logs the remedy', async () => {
    const old = await startNode(OLD);
    const today = await startNode('today', old.address);
    await expect.poll(() => today.stderr).toMatch(/CHARTMESH_REFUSED].*release 2\.0\.0 first/);
    expect(today.stdout + old.stdout).not.toContain('node.up');
  });

  test('a guest fails with the reason `version`, and its error has the remedy', async () => {
    const output = await outputOfGuest('today', (await startNode(OLD)).address);
    expect(output).toMatch(/^version /);
    expect(output).toMatch(REMEDY);
  });

  test.each(['ls', 'doctor'])('`chartmesh %s` fails, and prints the remedy', async (name) => {
    const { status, stdout, stderr } = await command('today', (await startNode(OLD)).address, name);
    expect(status).not.toBe(0);
    expect(stdout + stderr).toMatch(REMEDY);
  });
});

/** A tally lists the build that has run each of its events. The program does not wait to serve. */
async function program({ build, cluster, durable, xstate, record, newStore }: AppScene) {
  const machine = xstate.createMachine({
    context: { builds: [] as string[] },
    on: {
      add: {
        actions: [
          xstate.assign({ builds: ({ context }) => [...context.builds, build] }),
          () => record('add', ''),
        ],
      },
    },
  });
  const kind = durable.defineKind({ name: 'tallies', machine, input: () => undefined });
  const migrate = async () => durable.migrateAll(kind, { store: await newStore() });
  return { tallies: durable.entities(cluster, kind), migrate };
}

const KEYS = Array.from({ length: 20 }, (_, index) => `t${index}`);

/** Adds to each tally, and returns the distinct outcomes. */
const addToAll = ({ call }: App<ReturnType<typeof program>>, timeoutMs = 30_000) =>
  call(
    async ({ tallies }, keys, options) => {
      const asks = keys.map((key) => tallies.get(key).ask({ type: 'add' }, options));
      return [...new Set((await Promise.allSettled(asks)).map(({ status }) => status))];
    },
    KEYS,
    { timeoutMs },
  );

// Release 0.3.0 is the last one with other rules for leases.
for (const release of [OLD, '0.3.0'] as const) {
  describeRelease(release, 'a store that is in use by a node of release', () => {
    describeStores((openCluster) => {
      test.each(['stops', 'is killed'])(
        'today’s node runs no entity until the old node %s, and then takes over with all data',
        async (ending) => {
          const site = await openCluster();
          const old = await site.startApp(release, 'old', program);
          expect(await addToAll(old)).toEqual(['fulfilled']);

          const today = await site.startApp('today', 'today', program);
          // These asks wait for longer than a lease lasts, and than a handover would take.
          expect(await addToAll(today, 6_000)).toEqual(['rejected']);
          expect(await today.run(({ cluster }) => cluster.ready())).toMatchObject({
            isReady: false,
            reason: 'alone',
          });
          expect(await addToAll(old)).toEqual(['fulfilled']);
          if (release === '0.3.0') {
            await expect(today.call(({ migrate }) => migrate())).rejects.toThrow(/old@.*0\.3\.0/);
          }
          expect(site.effects().map(({ build }) => build)).toEqual(Array(40).fill(release));

          await (ending === 'stops' ? stop(old) : old.kill());
          await expect.poll(() => today.run(({ cluster }) => cluster.ready().isReady)).toBe(true);
          expect(await addToAll(today)).toEqual(['fulfilled']);
          const listed = await today.call(async ({ tallies }) =>
            (await tallies.list()).map(({ context }) => context.builds),
          );
          expect(listed).toEqual(Array(20).fill([release, release, 'today']));
        },
      );
    });
  });
}

describeRelease(
  OLD,
  'a store that is in use by today’s node, and by a later node of release',
  () => {
    describeStores((openCluster) => {
      test('the old node runs no entity, and today’s node keeps all data', async () => {
        const site = await openCluster();
        const today = await site.startApp('today', 'today', program);
        expect(await addToAll(today)).toEqual(['fulfilled']);

        const old = await site.startApp(OLD, 'old', program);
        expect(await addToAll(old, 6_000)).toEqual(['rejected']);
        await stop(old);
        expect(await addToAll(today)).toEqual(['fulfilled']);
        expect(site.effects().map(({ build }) => build)).toEqual(Array(40).fill('today'));
      });
    });
  },
);

const LINKED = `
  import { Cluster } from 'chartmesh';
  import { postgresStore } from 'chartmesh/durable';
  import pg from 'pg';
  const [clusterSecret, nodeName, database] = process.argv.slice(1);
  Cluster.events$.subscribe(({ type, reason }) => console.log(type, reason));
  const store = postgresStore(new pg.Pool(JSON.parse(database)));
  await Cluster.start({ nodeName, host: '127.0.0.1', clusterSecret, store, links: 'store' });
  console.log('started');`;

describeRelease(OLD, 'links through PostgreSQL, beside a node of release', () => {
  describePostgresClusters((openCluster) => {
    test.each([
      [OLD, 'today'],
      ['today', OLD],
    ] as const)(
      'a node of %s refuses a later one of %s, and today’s node logs the remedy if it has dialled',
      async (...builds) => {
        const database = JSON.stringify((await openCluster()).store);
        const first = start(builds[0], LINKED, ['first', database]);
        await first.until(/^started$/m);
        const second = start(builds[1], LINKED, ['second', database]);
        await Promise.all([first.until(REFUSAL), second.until(REFUSAL)]);
        if (builds[1] === 'today') await expect.poll(() => second.stderr).toMatch(REMEDY);
        expect(first.stdout + second.stdout).not.toContain('node.up');
      },
    );
  });
});
