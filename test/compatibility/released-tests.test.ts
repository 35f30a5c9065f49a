/**
 * The previous release's tests of the public API pass on today's code, unchanged except for the
 * wording in `reworded-messages.ts`. Today's tests cannot show that, because they change together
 * with the code. Empty the lists after a release.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { describeRelease, PREVIOUS } from './release.ts';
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
const CHANGED_INTERNALS: Record<string, string> = {
  ...Object.fromEntries(
    [
      'data that arrives on a new link while the link that it replaces is still open is buffered as a copy, since the link reuses its read buffer',
      'data that arrives on a new link while the link that it replaces is still open waits until the older link has ended',
      'data that arrives on a new link while the link that it replaces is still open is buffered up to a limit; beyond it the older link is cut, and nothing is lost',
      'data that arrives on a new link while the link that it replaces is still open is delivered before the peer is reported as gone, if the peer says goodbye on the new link',
      'data that arrives on a new link while the link that it replaces is still open closes the new link when an internal error prevents reading the data, and the error is rethrown',
      'data that arrives on a new link while the link that it replaces is still open does not count against the buffer limit of a later link replacement',
      'data that arrives on a new link while two replaced links are still open is delivered after both older links have ended, and no link is cut',
      'data that arrives on a new link while two replaced links are still open stays in order when the second link ends first, and the peer has gone',
      'data that arrives on a new link while two replaced links are still open stays in order when a handler disconnects while the buffered records are read',
      'data that arrives on a new link while two replaced links are still open shares the buffer limit with the data of the second link, and exceeding the limit cuts the oldest link',
      'data that arrives on a new link while two replaced links are still open is delivered although the second link has carried a malformed record',
      'data that arrives on a new link while two replaced links are still open stops waiting on `cutReplaced`, which cuts both older links',
      'a node keeps reading at most eight replaced links, and cuts the oldest when a ninth is replaced',
    ].map((name) => [
      `test/actors/association/inbound.test.ts > ${name}`,
      'the constructor of `Inbound`',
    ]),
  ),
};

/**
 * Tests that expect a wrong result, whose correction is in the changelog, and tests that list all
 * options. Each has its reason.
 */
const EXEMPTIONS: Record<string, string> = {
  'test/actors/association/dead-letters.test.ts > a dead letter results from a reply that does not fit into the queue':
    'expects that an ask runs although its reply must be dropped, and it is now refused as `busy`',
  "test/api/services/replicas.test.ts > a node's diagnosis counts a call that is cancelled after 1500 ms as 1 failures, and logs no bug":
    'expects that a user who leaves a slow method makes its replica look broken',
};

/**
 * Files that assume that a millisecond passes between two reads of the clock. On a fast host they
 * fail at random, also on their own release. So they run separately, with a clock that advances at
 * every read.
 */
const NEED_TICKS = ['test/cli/operate/kept-output-notes.test.ts'];

describeRelease(PREVIOUS, 'the tests of release', () => {
  function open(): ReleasedSuite {
    const suite = new ReleasedSuite(PREVIOUS, ALIASES);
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
