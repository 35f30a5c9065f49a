import { defineConfig } from 'vitest/config';
import { COMPILED, compiledSources } from './test/support/compiled-sources.ts';
import { progressReporter } from './test/support/progress-reporter.ts';
import { skipReporter } from './test/support/skip-reporter.ts';

/**
 * The folder and the tags of a test decide when it runs. `npm test` has the project `unit` without
 * the tag `slow`. `.ci/run` adds a fixed list of files, and `.ci/run --full` has all tests.
 */
const below = (...folders: readonly string[]) =>
  folders.map((folder) => `test/${folder}/**/*.test.ts`);

/** Tests with short heartbeats or broken networks, which would disturb each other. */
const quiet = below('processes/faults', 'processes/networks');

/** Tests with real processes and servers, and others that take long. */
const long = [
  ...below('processes/{cluster,commands,console,entities,web}', 'manual/programs', 'campaigns'),
  'test/durable/{store/postgres/*,entities/store-outage,ownership/postgres}.test.ts',
  'test/console/drawing/own-charts.test.ts',
  'test/actors/association/resync.test.ts',
  'test/durable/versions/{changes,generated}.test.ts',
];

/** The package as others install it, and programs of its users. */
const users = below('examples', 'package', 'seeds');

/** Today's build with nodes and programs of the releases. */
const compatibility = below('compatibility');

/** Tests that mock or reset modules, and so need Vitest to load the sources. */
const mocking = [
  'test/{actors/contexts,api/copies,sharding/messages}.test.ts',
  'test/durable/store/sqlite/{connection,no-driver}.test.ts',
];

const plugins = [compiledSources];

const CHILDREN = 'test/support/child-bundle.ts';
const TARBALL = 'test/package/pack.ts';

/**
 * Without the certificates of the machine, which Node.js and `openssl` would read at each start.
 * That takes longer than the rest of the start.
 */
const env = { NODE_EXTRA_CA_CERTS: '', SSL_CERT_FILE: '/dev/null' };

/** The gate names a file for each run, and prints its summary from these reports. */
const report = process.env.CHARTMESH_REPORT;

/** `minimal` prints the summary, and the errors and the console output of the tests that fail. */
const reporters =
  process.env.npm_lifecycle_event === 'test'
    ? ['minimal', progressReporter(), skipReporter]
    : ['default'];

export default defineConfig({
  test: {
    environment: 'node',
    tags: [
      {
        name: 'slow',
        description: 'Takes over 250 ms, so `npm test` leaves it to `.ci/run slow`.',
      },
      { name: 'full', description: 'Runs only in `.ci/run --full`.' },
    ],
    pool: 'forks',
    server: { deps: { external: [COMPILED] } },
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
    // A test fails unless it calls `expect`. A helper that throws, `expectTypeOf` and the hooks
    // after the test do not count. A concurrent test has to take `expect` from its context.
    expect: { poll: { timeout: 60_000 }, requireAssertions: true },
    reporters: [...reporters, ...(report ? ['json'] : [])],
    outputFile: report ? { json: report } : {},
    coverage: {
      provider: 'v8',
      include: ['src/**/*.ts'],
      reporter: ['text-summary', 'html', 'json-summary'],
    },
    projects: [
      {
        extends: true,
        plugins,
        test: {
          name: 'unit',
          env,
          include: ['test/**/*.test.ts'],
          globalSetup: CHILDREN,
          exclude: [...quiet, ...long, ...users, ...compatibility, ...mocking],
        },
      },
      { extends: true, test: { name: 'unit-mocking', env, include: mocking } },
      { extends: true, plugins, test: { name: 'gate', include: users, globalSetup: TARBALL } },
      {
        extends: true,
        plugins,
        test: {
          name: 'gate-compatibility',
          env,
          include: compatibility,
          globalSetup: [TARBALL, 'test/compatibility/release.ts'],
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'gate-long',
          include: long,
          globalSetup: CHILDREN,
          env,
        },
      },
      {
        extends: true,
        plugins,
        test: {
          name: 'gate-quiet',
          include: quiet,
          globalSetup: CHILDREN,
          env,
          fileParallelism: false,
          sequence: { groupOrder: 1 },
        },
      },
    ],
  },
});
