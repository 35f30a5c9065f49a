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
  '`GuestNews` always sends `many.values`': [
    'actors/guests/guest-news.test.ts > a guest that subscribes receives all nodes and their registered names, and then each change',
  ],
  'the parsed options have the field `isHostGiven`': [
    'api/config/config.test.ts > `parseConfig` fills in the default of every omitted option',
  ],
  '`guestConfig` is asynchronous': [
    'cli/call/arguments.test.ts > seeds and secret come from the arguments, or else from the environment',
    'cli/call/arguments.test.ts > with the arguments',
  ],
  'the reports of nodes no longer have optional fields': [
    "cli/inspect/findings.test.ts > `doctor` does not report clock skew that the latency of the node's reply can explain",
    'cli/inspect/findings.test.ts > `doctor` reports clock skew between hosts only above two seconds',
    'cli/inspect/findings.test.ts > `doctor` reports nodes that run different releases',
    'cli/inspect/ls.test.ts > `ls` prints "200+" when a store may have more stuck entities than the 200 that it has counted',
    "cli/inspect/seeing.test.ts > the report of a kind's problems has one line per problem, and none for a feed that keeps up",
  ],
  '`cli/inspect/unencrypted-links.ts` is gone': ['cli/inspect/unencrypted-links.test.ts'],
  '`durationText` has moved to `support/`': [
    'cli/terminal/printer.test.ts > a duration is printed in the largest unit of which it has at least two, and is parsed from forms such as 1.5h',
  ],
  '`json-position.ts` and `json-tokens.ts` are gone, so the errors are those of `JSON.parse`': [
    'cli/terminal/typing.test.ts > the JSON syntax error',
    'cli/terminal/typing.test.ts > invalid JSON in a file is reported with the file and the position, and without advice on shells',
    'cli/terminal/typing.test.ts > an event is refused if it contains an integer that JavaScript would round',
    'cli/terminal/typing.test.ts > a huge event file',
  ],
  'a frame with a state must have its `serial`': [
    'sharding/carriers/mesh/move-frames.test.ts > invalid shard hand-over messages',
  ],
  'a string in an envelope becomes a plain `Uint8Array`, as its type says': [
    'sharding/envelope/envelope.test.ts > an envelope is stamped with a creation time only once',
  ],
  'the logic of a hosted actor is a wrapper of the application’s machine': [
    'sharding/keys/charts.test.ts > the inspector of a cluster sees the charts of keys',
  ],
  '`writeNotice` always writes `extras`': [
    'sharding/carriers/mesh/notice.test.ts > the notice in which a node announces its shards is run-length encoded',
  ],
};

const WARNINGS = 'api/config/warnings.test.ts > warnings at start for the options ';

/** Tests that expect something that the changelog lists as removed or corrected. */
const EXEMPTIONS: Lists = {
  'Mistakes in a machine fail, where they were only reported': [
    'durable/entities/changed-context.test.ts > a real node reports once that an action changes',
    'durable/entities/definition-mistakes.test.ts > `check` and a starting node report the same',
    'durable/entities/logic.test.ts > actions a simulation reports an action that mutates',
    'durable/entities/lost-work.test.ts > children that are started with the same id in one transition are reported when they are started by two regions',
  ],
  'A stop has one limit of 7 s, which the handlers of sent messages and steps share': [
    'actors/refs/messages.test.ts > when a node has stopped pending asks',
    'actors/refs/messages.test.ts > when a node has stopped `replyTo.signal`',
    'actors/running/unfinished-sends.test.ts > a stop counts the',
    'actors/singleton/singletons.test.ts > `stop` fails a pending ask',
    'api/orderly-stop.test.ts > when a node stops, the `terminate` callback of a server still has time',
    'api/orderly-stop.test.ts > when a node stops, the `terminate` callback of a server is cut off',
    'api/stop-with-hand-over.test.ts > stuck asks delay `stop`',
    'durable/entities/step-hand-over.test.ts > a stopping node reports the attempt that it aborts',
    'sharding/carriers/mesh/runs.test.ts > stopping the cluster ends subscriptions and requests',
    'sharding/moves.test.ts > a graceful stop of a node ends within `leaveTimeoutMs`',
    'testing/simulation/simulation.test.ts > a simulation waits on disposal',
  ],
  'A call that a stop cuts off fails as `stopped`, and a signal needs no option': [
    'api/orderly-stop.test.ts > while a node stops gracefully unanswered asks are cut off',
    'api/reports/flaps.test.ts > the advice for a peer that keeps restarting names `stopOnSignals`',
  ],
  'The next owner of a key waits for its `close`': [
    'sharding/moves.test.ts > the next owner of a shard waits two seconds for a handler whose `close` hangs',
    'sharding/moves.test.ts > a slow `close` on the former owner',
  ],
  'Bursts and large states are delivered whole': [
    'sharding/carriers/mesh/move-frames.test.ts > with requests of 0 bytes',
    'sharding/keys/key-moves.test.ts > with `handOver`, a state that cannot move is reported as lost and starts afresh, with a cause that contains: larger',
    'web/outcomes.test.ts > an event or a creation whose resulting state is too large to read',
  ],
  'The event `failed` has data': [
    'web/event-frames.test.ts > without a first item, the response begins after a second',
    'web/event-frames.test.ts > a stream whose response nobody begins to read is ended after 30 s',
    ...['sendEvents', 'eventResponse', 'eventResponse in Fastify'].map(
      (way) => `web/events.test.ts > ${way} ends with \`failed\``,
    ),
    'web/events.test.ts > sendEvents turns an early failure into `failed`',
  ],
  'A placeholder as the secret, and `tls: true` without one, are refused': [
    ...['"$', '["sixteen bytes ok","\\"$', '"%', '"{{'].map(
      (secret) => `${WARNINGS}{"clusterSecret":${secret}`,
    ),
    `${WARNINGS}{"tls":true}`,
    `${WARNINGS}{"host":"0.0.0.0","tls":true}`,
  ],
  'The console’s command always needs a token, and gives its browser one that works once': [
    'cli/page/guards.test.ts > the console server accepts only a `Host` header that names the local host',
    'cli/page/guards.test.ts > no other site can read the page',
    'cli/page/guards.test.ts > the Content-Security-Policy of the console',
    'cli/page/guards.test.ts > a console server on loopback needs no token',
    'cli/page/open-browser.test.ts > `openBrowser` passes the browser neither CHARTMESH_SECRET nor an address that contains a token',
  ],
  'Output no longer differs in a pipe': [
    'cli/help.test.ts > `--help` after a command adds its topics to the summary, and runs nothing',
    'cli/remedies.test.ts > in a terminal, `ls entities --key-prefix` prints "unknown" for deadlines that it has not read',
    'cli/inspect/services.test.ts > `ls services` shows waiting and refused calls in a terminal and in JSON, but a pipe keeps its columns',
    'cli/inspect/services.test.ts > `ls services` shows open streams in a terminal and in JSON, but a pipe keeps its columns',
  ],
  '`--strict` fails for overloads and empty groups': [
    'cli/inspect/services.test.ts > `doctor` calls an overloaded replica overloaded, and exits with 0 even with `--strict`',
    'cli/inspect/services.test.ts > an empty group that is asked is reported, but never changes an exit code',
  ],
  'The names `page`, `ls letters` and `onLife` are removed': [
    'cli/call/arguments.test.ts > a usage error exits with code 2 and says what is missing, before connecting',
    'cli/selection/selecting.test.ts > ["ls","letters"] names a kind that it skips because no node serves it',
    'testing/clock/simulation-schema.test.ts > `createSimulation` throws an error that names the mistake for the options {"weather":"bad"}',
    'testing/clock/simulation-schema.test.ts > `createSimulation` throws an error that names the mistake for the options {}',
  ],
  'Wrong options and repeated filters are refused, and no longer ignored': [
    'client/connect.test.ts > the browser client never shows an older state after a newer one when the stream',
    'client/connect.test.ts > the browser client never shows an older state after a newer one when a delayed reply',
    'client/option-warnings.test.ts',
    'cli/selection/selecting.test.ts > `ls` with a repeated filter warns, and keeps its exit code',
    'durable/entities/purge.test.ts > an option that `send` or `forget` ignores is reported once',
  ],
  'Nothing is done for nodes before 1.3.0': [
    'actors/association/reply-overflow.test.ts > a reply with too many values for an earlier release advises upgrading its receiver',
    'actors/running/actor-facts.test.ts > the failure `no_transition` is encoded so that a node of an older release reads it as `busy`',
    'durable/entities/lease.test.ts > while the cluster has a node of an earlier release',
  ],
  'A wrapper of a store must forward all methods, and `keepHistory` is removed': [
    'durable/entities/history.test.ts > a history ends with an entity that forgetAfterMs removes',
    "durable/entities/lost-replies.test.ts > an ask fails with `delivered: 'maybe'` if the only serving node crashes right after storing the event",
  ],
  '`retry` always resolves to a boolean': [
    'durable/entities/inbox.test.ts > messages wait for a halted receiver, and run before asks made after its retry',
  ],
  "Only `outputs: 'discard'` repeats a successful step, and the error of a retry names it": [
    'durable/entities/bugs-and-features.test.ts > `retry` runs a step again if its output made the state unstorable',
    ...[
      'if onDone throws again on the stored output',
      'an `atMostOnce` step is not called again while onDone throws',
      'the stored output of a step is still used if a `retry` has failed',
      'after a version change',
      '`repair` calls a step again',
    ].map((name) => `durable/entities/kept-outputs.test.ts > ${name}`),
    'cli/operate/kept-output-notes.test.ts',
  ],
  'Only the form without `defineKind` had snapshots without `revision`': [
    'cli/call/secrets.test.ts > `watch` with the flags',
    'durable/entities/live.test.ts > an ask with the option `expect` is also refused by a finished entity that does not use `defineKind`',
    'durable/entities/refused-records.test.ts > a stored state of another version is shown as',
  ],
  'Only that form created an entity for an event without a transition': [
    'cli/inspect/no-effect.test.ts > `send` warns if it creates an entity whose machine does not have the event, and is silent for a handled event',
    "cli/inspect/show.test.ts > `show` prints the attempts of an entity's steps, and the entity whose reply it waits for",
    'durable/entities/inbox.test.ts > a first message that only a later state handles creates the entity, and becomes a dead letter',
    'durable/entities/lost-work.test.ts > a first event',
    'durable/entities/lost-work.test.ts > when a machine finishes as soon as it starts, the event that creates its entity',
  ],
  'Only that form answered asks to a finished entity with its output': [
    'cli/inspect/no-effect.test.ts > the command ["ask","orders/sent","pay"], which has no effect, prints a warning, and fails only with `--strict`',
    'durable/entities/inbox.test.ts > messages for a finished entity are dead letters, and an ask gets its output',
    'durable/entities/one-order.test.ts > a machine that finishes at its start gives each ask its output',
    'durable/entities/lost-work.test.ts > sent by ask as',
    'durable/entities/lost-work.test.ts > asked with the options',
  ],
  'Only that form stored the `replyTo` of a whole event': [
    'durable/entities/inbox.test.ts > a request that is nested in messages stays open for days until one receiver answers, although another receiver ignores it',
    'durable/entities/one-order.test.ts > an ask whose event is stored but never answered is not retryable, and its error says where the context holds the `replyTo`',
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
