import { defineConfig, type TestProjectInlineConfiguration } from 'vitest/config';
import { COMPILED, compiledSources } from './test/support/compiled-sources.ts';
import { progressReporter } from './test/support/progress-reporter.ts';

// The path of a test decides its tier: see docs/contributing/tests.md.
const INTEGRATION = [
  'test/**/*.integration.test.ts',
  'test/{processes,manual/programs,campaigns}/**/*.test.ts',
];
const RELEASE = ['test/{package,examples,seeds,compatibility}/**/*.test.ts'];

/** Integration tests with short heartbeats or broken networks, which would disturb each other. */
const SERIAL = ['test/processes/{faults,networks}/**/*.test.ts'];

/** Integration tests that mock or reset modules, and so need Vitest to load the sources. */
const MOCKING = ['test/{actors/contexts,api/copies,sharding/messages}.integration.test.ts'];

/**
 * Without the certificates of the machine, which Node.js and `openssl` would read at each start.
 * That takes longer than the rest of the start. A test that installs packages restores them.
 */
const env = {
  NODE_EXTRA_CA_CERTS: '',
  SSL_CERT_FILE: '/dev/null',
  CHARTMESH_EXTRA_CA_CERTS: process.env.NODE_EXTRA_CA_CERTS ?? '',
};

/** The gate names a file for each run, and prints its summary from these reports. */
const report = process.env.CHARTMESH_REPORT;

/** `minimal` prints the summary, and the errors and the console output of the tests that fail. */
const reporters =
  process.env.npm_lifecycle_event === 'test' ? ['minimal', progressReporter()] : ['default'];

function project(test: TestProjectInlineConfiguration['test'], plugins = [compiledSources]) {
  const defaults = { env, globalSetup: 'test/support/child-bundle.ts' };
  return { extends: true as const, plugins, test: { ...defaults, ...test } };
}

export default defineConfig({
  test: {
    pool: 'forks',
    // A cached test would keep importing the sources as they were compiled for an earlier run.
    fsModuleCache: false,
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
      project({
        name: 'quick',
        include: ['test/**/*.test.ts'],
        exclude: [...INTEGRATION, ...RELEASE],
        env: { ...env, CHARTMESH_CASES: process.env.CHARTMESH_CASES ?? 'few' },
      }),
      project({ name: 'integration', include: INTEGRATION, exclude: [...SERIAL, ...MOCKING] }),
      project({ name: 'integration-mocking', include: MOCKING }, []),
      project({
        name: 'integration-serial',
        include: SERIAL,
        fileParallelism: false,
        sequence: { groupOrder: 1 },
      }),
      project({
        name: 'release',
        include: RELEASE,
        // Package managers may need the computer's certificates.
        env: {},
        globalSetup: ['test/package/pack.ts', 'test/compatibility/release.ts'],
      }),
    ],
  },
});
