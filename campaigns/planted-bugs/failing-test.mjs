// Runs one test on sources with a planted mistake. The files of the sources do not change.
import { createVitest } from 'vitest/node';
import { check } from '../../harness/bundle.mjs';

/** A mistake that loses a message fails only when a poll gives up, so polls wait less here. */
const POLL_MS = 15_000;
const TEST_MS = 120_000;

/**
 * Resolves to the message of the expectation that has failed, or to null if the test has passed.
 * Throws if the test has not run or has failed in another way, which says nothing about the mistake.
 *
 * @param {{ file: string, title: string }} test
 * @param {readonly import('../../harness/bundle.mjs').Edit[]} edits
 */
export async function failureOf({ file, title }, edits) {
  check(edits);
  const options = {
    config: false,
    watch: false,
    // A cached module would lack the planted mistake.
    fsModuleCache: false,
    // The test may be in either tier.
    include: [file.replace(/(\.integration)?\.test/, '{,.integration}.test')],
    env: { CHARTMESH_CASES: 'few' },
    testNamePattern: title,
    setupFiles: 'test/support/loopback-setup.ts',
    testTimeout: TEST_MS,
    hookTimeout: TEST_MS,
    expect: { poll: { timeout: POLL_MS } },
    reporters: [{}],
  };
  const { exitCode } = process;
  const vitest = await createVitest(options, { plugins: [planting(edits)] });
  const { testModules } = await vitest.start().finally(() => vitest.close());
  // Restores the exit code, because Vitest sets it when the test fails, which is the expected
  // result here.
  process.exitCode = exitCode;
  const results = testModules
    .flatMap(({ children }) => [...children.allTests()])
    .map((test) => test.result())
    .filter(({ state }) => state !== 'skipped');
  if (results.length === 0) throw new Error(`${file} has skipped or lacks the test "${title}"`);
  const errors = results.flatMap((result) => result.errors ?? []);
  const other = errors.find(({ name }) => name !== 'AssertionError');
  if (other) throw new Error(`the test "${title}" has broken down: ${other.stack}`);
  return errors[0]?.message ?? null;
}

function planting(edits) {
  return {
    name: 'plant',
    enforce: 'pre',
    transform: (source, path) =>
      edits
        .filter(({ file }) => path.endsWith(`/${file}`))
        .reduce((text, { find, replace }) => text.replace(find, () => replace), source),
  };
}
