// A singleton with `handOver` and `minNodes: 2` takes asks through two rolling restarts of three
// nodes. Then its node is killed, and then another, which leaves too few candidates:
//   node campaigns/rooms/singletons.mjs [--record]
import { setTimeout as pause } from 'node:timers/promises';
import { Cluster } from '../../dist/index.js';
import { timeNow } from '../../harness/fleet.mjs';
import { atLeast, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions } from '../../harness/options.mjs';
import { report } from '../../harness/report.mjs';
import { delayRows } from './delays.mjs';
import { failedOf, Load, notesOn, waitOf } from './load.mjs';
import { reaches, withService } from './service.mjs';

const ROUNDS = 2;
/** Longer than the 3 s for which a lone candidate may wait for other reasons than `minNodes`. */
const ALONE_MS = 3_500;
const PATIENCE = { timeoutMs: 30_000 };

readOptions({ record: flag });

await withService('singleton', async ({ nodes, start }) => {
  const singleton = await Cluster.actors.singleton('log');
  const read = () => singleton.ask({ type: 'read' }, PATIENCE);
  const load = new Load(['log'], (_, number) => singleton.ask({ type: 'append', number }));
  const living = () => nodes.filter(({ isOver }) => !isOver);
  const killedAt = new Map();
  const kill = (node) => {
    killedAt.set(node, node.kill());
    return node.end();
  };
  const runs = () => nodes.flatMap((node) => runsOf(node, killedAt.get(node)));
  const runsSince = (time) => runs().filter(({ to }) => to > time).length;
  const runsWhileAlone = async () => {
    const from = timeNow();
    await pause(ALONE_MS);
    return runsSince(from);
  };

  await start('a');
  const atFirst = await runsWhileAlone();
  await Promise.all(['b', 'c'].map(start));
  await read();
  const deploy = await load.during(async () => {
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const old of living()) {
        await old.leave();
        await start(old.name);
      }
    }
  });
  const moves = runs().length - 1;
  const delays = await delayRows(nodes, ['log']);
  const deployed = await read();
  // Concurrent asks of a singleton may change their order during a move.
  const log = deployed.log.toSorted((a, b) => a - b);

  const holder = living().find(({ process }) => process.pid === deployed.pid);
  await kill(holder);
  await reaches(() => !Cluster.isNodeConnected(holder.id));
  const next = await read();
  const failoverMs = timeNow() - killedAt.get(holder);

  await kill(living().find(({ process }) => process.pid !== next.pid));
  await reaches(() => runsSince(timeNow()) === 0);
  const atLast = await runsWhileAlone();
  await start('d');
  await reaches(() => runsSince(timeNow()) > 0);

  const overlapping = runs().filter((run, _, all) =>
    all.some((other) => other !== run && other.from <= run.from && run.from < other.to),
  );
  report({
    name: 'singletons',
    title: 'A singleton runs through rolling restarts, kill -9 and a lack of candidates',
    seeds: null,
    rows: [
      atLeast('moves of the singleton', ROUNDS, moves),
      exactly('actors that started while another ran', 0, overlapping.length),
      exactly('deploy: logs with a lost or duplicated event', 0, load.matches('log', log) ? 0 : 1),
      exactly('deploy: failed asks', 0, failedOf(deploy).length),
      ...delays,
      unjudged('deploy: asks', deploy.length),
      unjudged('deploy: p99 of asks', waitOf(deploy, 0.99), 'ms'),
      exactly('kill: earlier events in the state of the next actor', 0, next.log.length),
      unjudged('kill: until the next actor replies', failoverMs, 'ms'),
      exactly('actors below minNodes', 0, atFirst + atLast),
      exactly('actors once minNodes is reached again', 1, runsSince(timeNow())),
    ],
    notes: notesOn(failedOf(deploy)),
  });
});

/** The periods in which a process ran the actor, on the clock that all processes share. */
function runsOf({ messages }, killedAt = Number.POSITIVE_INFINITY) {
  const timesOf = (wanted) => messages.filter(({ type }) => type === wanted).map(({ at }) => at);
  const stops = timesOf('stopped');
  return timesOf('started').map((from, run) => ({ from, to: stops[run] ?? killedAt }));
}
