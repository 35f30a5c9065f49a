/**
 * The last release's tests of the public API pass on today's code, unchanged except for the steps
 * in `upgrade-steps.ts`. Today's tests cannot show that, because they change together with the
 * code. Empty the lists after a release.
 */
import { readFileSync, writeFileSync } from 'node:fs';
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

/** Lists of tests by their reason. An entry is the beginning of `FILE > TEST`, without `test/`. */
type Lists = Readonly<Record<string, readonly string[]>>;

/** Tests that fail only because they use an internal that has changed or is gone. */
const CHANGED_INTERNALS: Lists = {
  'a stop has fewer deadlines': ['actors/stop-deadlines.test.ts'],
  'only nodes of 1.3.0 needed these parts of messages': [
    'actors/guests/guest-news.test.ts > a guest that subscribes receives all nodes and their registered names, and then each change',
    'actors/running/actor-facts.test.ts > the failure `no_transition` is also read in the form that a node of 1.3.0 sends',
    'sharding/carriers/mesh/notice.test.ts > the notice in which a node announces its shards is run-length encoded',
  ],
};

/** Tests that expect something that the changelog lists as removed or corrected. */
const EXEMPTIONS: Lists = {
  'a plain retry does not repeat a step whose output was not kept': [
    'durable/entities/kept-outputs.test.ts > an output that is too large is not stored at a halt',
    'durable/entities/kept-outputs.test.ts > an output that is not plain data is not stored at a halt',
    'durable/entities/kept-outputs.test.ts > a halted entity stores at most 4 MiB of outputs',
  ],
  'a retry prints its outcome': [
    'cli/operate/many.test.ts > `retry --restart` stops an invocation that hangs',
    'cli/selection/selecting.test.ts > a bulk `retry --restart --state` skips halted entities',
    'cli/selection/selecting.test.ts > a bulk command for all kinds fails if the only node',
  ],
  'a stop waits for queued messages': [
    'actors/last-words.test.ts > the queue for a node on a slow link delays a stop only up to the timeout',
    'api/orderly-stop.test.ts > while a node stops gracefully idle actors add no time to the stop',
  ],
  'the hooks of a stop have 1.5 s after its limit': [
    'api/orderly-stop.test.ts > when a node stops, the `terminate` callback of a server is cut off with a warning if it deadlocks',
    'sharding/moves.test.ts > a graceful stop of a node ends a second after `leaveTimeoutMs`',
  ],
  'a new cluster holds its singletons for 2 s': [
    'actors/singleton/singletons.test.ts > a singleton server handles a burst that exceeds its mailbox',
    'actors/singleton/singletons.test.ts > a singleton function handles a burst that exceeds its mailbox',
  ],
  'a state waits for its next owner while that is connected': [
    'sharding/keys/key-moves.test.ts > with `handOver`, a state that cannot move is reported as lost if the next owner is frozen',
  ],
  'the text of an error names all its nested errors': [
    'cli/halt-texts.test.ts > `doctor` and `show` describe the error of a halted entity as "fetch failed: connect ECONNREFUSED ::1:443"',
    'cli/halt-texts.test.ts > `doctor` and `show` describe the error of a halted entity as "connect ECONNREFUSED ::1:443"',
    'cli/halt-texts.test.ts > `show` prints the last error of a step together with its cause',
  ],
};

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
      const prefix = `test/${folder}/`;
      const { passed, failures } = await suite.run([prefix]);
      const listed = Object.values({ ...CHANGED_INTERNALS, ...EXEMPTIONS })
        .flatMap((starts) => starts.map((start) => `test/${start}`))
        .filter((start) => start.startsWith(prefix));
      expect(failures.filter(({ id }) => !listed.some((start) => id.startsWith(start)))).toEqual(
        [],
      );
      const stale = listed.filter((start) => !failures.some(({ id }) => id.startsWith(start)));
      expect(stale, 'these pass, so remove them from their list').toEqual([]);
      expect(passed).toBeGreaterThan(least);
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
