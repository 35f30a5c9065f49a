/**
 * The last release's tests of the public API pass on today's code, unchanged except for the steps
 * in `upgrade-steps.ts`. Today's tests cannot show that, because they change together with the
 * code. Empty the lists after a release.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { describeLastRelease } from './release.ts';
import { ReleasedSuite, RUN_LIMIT_MS } from './released-suite.ts';

/**
 * Each test folder, with a lower bound on its passing tests, so that a run that finds too few
 * fails.
 */
const FOLDERS = Object.entries({
  actors: 100,
  api: 100,
  sharding: 100,
  cli: 100,
  testing: 100,
  'durable/entities': 100,
  web: 100,
  client: 40,
});

/**
 * Today's path for each source file that has moved, and has changed too much for git to detect the
 * rename.
 */
const ALIASES: Record<string, string> = {};

/**
 * Files and tests that fail only because they use an internal that has changed. Each value names
 * that internal.
 */
const CHANGED_INTERNALS: Record<string, string> = {};

/** Tests that expect something that the changelog lists as removed or corrected, with reasons. */
const EXEMPTIONS: Record<string, string> = {};

/**
 * Files that assume that a millisecond passes between two reads of the clock. On a fast host they
 * fail at random, also on their own release. So they run separately, with a clock that advances at
 * every read.
 */
const NEED_TICKS = ['test/cli/operate/kept-output-notes.test.ts'];

describeLastRelease('the tests of release', () => {
  function open(): ReleasedSuite {
    const suite = new ReleasedSuite(LAST_RELEASE, ALIASES);
    onTestFinished(() => suite.remove());
    return suite;
  }

  test.each(FOLDERS)(
    'pass on today’s code, apart from the listed exemptions, in test/%s',
    { timeout: RUN_LIMIT_MS },
    async (folder, least) => {
      const suite = open();
      for (const file of NEED_TICKS) rmSync(join(suite.folder, file));
      const prefix = `test/${folder}/`;
      const { passed, failures } = await suite.run([prefix]);
      const listed = Object.keys({ ...CHANGED_INTERNALS, ...EXEMPTIONS }).filter((id) =>
        id.startsWith(prefix),
      );
      expect(failures.filter(({ id }) => !listed.includes(id))).toEqual([]);
      const stale = listed.filter((id) => !failures.some((failure) => failure.id === id));
      expect(stale, 'these pass, so remove them from their list').toEqual([]);
      expect(passed).toBeGreaterThan(least);
    },
  );

  test.each(NEED_TICKS)(
    'pass on today’s code with a clock that advances at every read, in %s',
    { timeout: RUN_LIMIT_MS },
    async (file) => {
      const NODE_OPTIONS = `--import=${new URL('ticking-clock.mjs', import.meta.url)}`;
      const { passed, failures } = await open().run([file], { NODE_OPTIONS });
      expect(failures).toEqual([]);
      expect(passed).toBeGreaterThan(0);
    },
  );

  test('fail if the `reason` of an error is deliberately changed in today’s code', {
    timeout: RUN_LIMIT_MS,
  }, async () => {
    const suite = open();
    const source = join(suite.folder, 'src/actors/association/association.ts');
    writeFileSync(source, readFileSync(source, 'utf8').replaceAll("'stopping'", "'stopped'"));
    const { failures } = await suite.run(['test/api/orderly-stop.test.ts']);
    expect(failures.map(({ message }) => message).join()).toContain('stopped, no');
  });
});
