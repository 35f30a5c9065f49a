import { defineConfig } from 'vitest/config';

/**
 * The folder of a test decides when it runs. `npm test` has all but the projects that begin with
 * `gate`, which `npm run verify` has.
 */
const below = (...folders: readonly string[]) =>
  folders.map((folder) => `test/${folder}/**/*.test.ts`);

/** Real processes. These tests also hold on a busy machine, where no limit on speed counts. */
const processes = below('integration');

/** Tests that need the whole machine, since they judge speed. */
const quiet = [...below('gate', 'networks'), 'test/**/outage-storm.test.ts'];

/** Tests that take long. Several run at the same time. */
const long = [
  ...below('long'),
  'test/durable/{store/postgres/*,entities/store-outage,ownership/postgres}.test.ts',
  'test/cli/page/browser/charts.test.ts',
  'test/actors/association/resync.test.ts',
  'test/durable/versions/{changes,generated}.test.ts',
];

/** Tests of `long` that `npm test` has in a short form, with fewer random cases. */
const short = [
  'test/**/{faults,guests,large,mesh}-storm.test.ts',
  'test/actors/renewal.test.ts',
  'test/api/guests.test.ts',
  'test/durable/lists/databases.test.ts',
  'test/durable/ownership/{mistakes,ownership}.test.ts',
  'test/durable/record/format-{1,2}.test.ts',
  'test/machines/{cluster,peer}-random.test.ts',
  'test/sharding/carriers/{memory,nats}.test.ts',
  'test/sharding/partition.test.ts',
  'test/testing/packets.test.ts',
  'test/wire/{codec,handshake-attacks,payload}.test.ts',
];

/** Those without a limit on speed: there is nothing more to see when they run alone. */
const unhurried = ['test/integration/{actor-*,guests,unopened-store}.test.ts'];

/** The package as others install it, and programs of its users. */
const users = below('examples', 'package', 'seeds');

/** Today's build with nodes and programs of the releases. */
const compatibility = below('compatibility');

const CHILDREN = 'test/support/child-bundle.ts';

/**
 * Without the certificates of the machine, which Node.js and `openssl` would read at each start.
 * That takes longer than the rest of the start.
 */
const env = { NODE_EXTRA_CA_CERTS: '', SSL_CERT_FILE: '/dev/null' };

export default defineConfig({
  test: {
    environment: 'node',
    tags: [
      { name: 'slow', description: 'Takes over 300 ms, so `npm test` leaves it to the gate.' },
    ],
    pool: 'forks',
    setupFiles: 'test/support/loopback-setup.ts',
    // One more than the cores that a small machine has: tests between processes often wait.
    maxWorkers: 3,
    execArgv: [
      ...['--import', new URL('test/support/end-with-runner.mjs', import.meta.url).href],
      // Most test code runs a few times and leaves young garbage, and each core has its process.
      ...['--always-sparkplug', '--max-semi-space-size=32', '--single-threaded-gc'],
    ],
    // A fresh process for each file would load the same modules again: a minute in all.
    isolate: false,
    // Only a test that fails waits so long, however slow the machine is.
    testTimeout: 120_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 60_000 } },
    // The gate reads its closing line from the report; somebody at a terminal has no use for it.
    reporters: process.env.CI
      ? ['default', ['json', { outputFile: process.env.CHARTMESH_REPORT ?? '.tmp/tests.json' }]]
      : ['default'],
    coverage: {
      provider: 'v8',
      include: ['src/**/*.ts'],
      reporter: ['text-summary', 'html', 'json-summary'],
    },
    projects: [
      {
        extends: true,
        test: {
          name: 'unit',
          env,
          include: ['test/**/*.test.ts'],
          // A project of its own for `processes` would transform and load the same sources again.
          globalSetup: CHILDREN,
          exclude: [...below('gate', 'networks'), ...long, ...users, ...compatibility],
        },
      },
      { extends: true, test: { name: 'gate', include: users } },
      {
        extends: true,
        test: {
          name: 'gate-compatibility',
          env,
          include: compatibility,
          globalSetup: 'test/compatibility/release.ts',
        },
      },
      {
        extends: true,
        test: {
          name: 'gate-long',
          include: [...long, ...short],
          globalSetup: CHILDREN,
          env: { ...env, CHARTMESH_GATE: 'long' },
        },
      },
      {
        extends: true,
        test: {
          name: 'gate-quiet',
          include: [...quiet, ...processes],
          exclude: unhurried,
          globalSetup: CHILDREN,
          env: { ...env, CHARTMESH_GATE: 'quiet' },
          fileParallelism: false,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
