// The campaign of simulated clusters: `npm run sim`.
//
//   npm run sim                      1,000 fixed seeds, and 1,000 that follow from the version
//   npm run sim -- --seed 42         one seed, twice, with the hash of its trace; `--tail 200`
//   npm run sim -- --seeds 5..80     a range; `--count 500` for the first ones
//   npm run sim -- --nodes 20        clusters of that size
//   npm run sim -- --entities        only the seeds whose nodes serve entities
//   npm run sim -- --gathering       only the scenarios for `waitForNodes`, for every seed
//   npm run sim -- --mistake 'no backoff'   with a planted bug, see ../planted-bugs/cluster.mjs
//   npm run sim -- --record          writes docs/figures
//
// A failed seed names the rule that the cluster has broken. In these rules, a run is one lifetime
// of a node, from its start to its stop. A dial is a connection attempt, and a session is a link
// whose handshake is complete. T is the heartbeat timeout.
//
// Membership and messages:
//   I1   A peer is reported as up only while it has a session whose handshake is complete, and the
//        node that answers a dial is the one that was dialled.
//   I2   `nodeUp` and `nodeDown` alternate for each peer. A new run gets its `nodeUp` only after
//        the `nodeDown` of the previous run.
//   I3   Two nodes have at most one session with each other.
//   I4   A peer is reported as down only if a fault explains it, and a silent peer not too early.
//        Normally that means not before T.
//   I5   A peer that stays silent is reported as down soon after T.
//   I6   Once the faults are over, all nodes connect, and their membership views agree.
//   I7   A message arrives at most once, in order, and never from a closed session. It may be lost
//        only if its link has ended.
//   I8   Each API call and each ask settles once and in time, with its own reply or with an error
//        that says correctly whether it was delivered.
//   I9   Queues, pending asks and concurrent dials stay within their limits.
//   I10  A node stops in time, and leaves no timers, links, actors or asks behind.
//   I11  A node does not dial peers that have left, or that it should have forgotten.
//
// Failure detection:
//   D3   After its own process was paused, a node raises its own health score, and does not declare
//        a peer dead whose data it has not read yet.
//   D4   A node asks other nodes whether they still reach a silent peer, and reports a `link.fault`
//        only if that peer was really alive. It must do so if their answers can arrive in time.
//   D5   Once a peer has refused a node's incarnation as outdated, the node uses a higher one.
//   D6   A node admits a new run of a peer only after it has declared the previous run dead.
//   D8   A node closes a link that accepts no more data.
//   D9   A node whose messages do not reach a peer suspects the link, even if it still receives.
//   D10  A node redials a lost peer promptly and for as long as it knows it, but with a backoff.
//   D13  Flap damping delays the `nodeUp` of a peer that keeps reconnecting, by the announced time.
//   D14  Two connected nodes do not keep different membership views.
//
// Names and monitors:
//   N1   All connected nodes agree on which actor holds a name, and that actor is running.
//   N2   A monitor reports the end of its actor exactly once, and never falsely.
//
// Keyed requests:
//   K1   A keyed request settles in time, with its own reply or with an error that says correctly
//        whether it was delivered.
//   K2   No request is handled twice.
//   K3   Once the faults are over, the requests for each shard are answered by its owner.
//   K4   A stopped node has no pending requests or running handlers.
//
// Entities:
//   E1   An entity runs each acknowledged event exactly once, in the order of its sender.
//   E2   A reply or a snapshot includes every event that was acknowledged before the call began.
//   E3   Each delay of an entity fires once, never early, and late only after a fault.
//   E4   Each action and invocation has its own idempotency key, which is the same in every
//        attempt, and an entity's last invocation ends.
//   E5   Messages between entities arrive exactly once, and in order.
//   E6   A former owner of a shard never writes an entity after a later owner has, and the lease of
//        a healthy node is never ended, unless that node has taken a newer one.
//   E7   Once the faults are over, every node can reach every entity.
//
// The option `waitForNodes`:
//   W1   A node reaches the status `running` only once the cluster has that many nodes, and it
//        knows their registered names.
//   W2   A node that is still waiting gets no rooms, entities, singletons, shards or keyed
//        requests.
//   W3   A restart of the only seed node loses no acknowledged event of a room.
//   W4   While no seed node is connected, missing nodes are redialled quickly. The normal backoff
//        applies after ten minutes, or once such a node rejects the handshake.
//   W5   A waiting node warns once, after ten seconds, and `stop` ends the wait.
//
// Unexpected behavior:
//   S0   The simulation neither throws nor hangs, and the `invariants` of each class hold.
//   S1   A node's status changes only in the allowed order.
//   S2   No observer throws, and no node warns of an internal error or of a failure.
//   S3   No node reports a conflict between two live nodes with the same id.
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { bundle } from '../../harness/bundle.mjs';
import { atLeast } from '../../harness/goals.mjs';
import {
  flag,
  range,
  readOptions,
  refusePartialRecord,
  refuseTogether,
  text,
  whole,
} from '../../harness/options.mjs';
import { provenance } from '../../harness/provenance.mjs';
import { report } from '../../harness/report.mjs';
import { runSeeds } from '../../harness/seed-workers.mjs';
import { MUTANTS } from '../planted-bugs/cluster.mjs';
import { describeRanges, playedRows, rangesOf } from '../seeds.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const options = readOptions({
  seed: whole(undefined, { min: 0 }),
  seeds: range(undefined, { min: 0 }),
  count: whole(undefined),
  nodes: whole(undefined, { min: 3, max: 100 }),
  tail: whole(40),
  entities: flag,
  gathering: flag,
  mistake: text(undefined, 'part of the name of one mistake that is known', (part) =>
    Boolean(mistakeOf(part)),
  ),
  record: flag,
});
refuseTogether('seed', 'seeds', 'count');
refusePartialRecord();
const FILE = '.tmp/sim/worker.mjs';
/** Enough failures to see a common cause. */
const MAX_FAILURES = 3;
const SHRINK_RUNS = 150;
/** The figures of each seed to add up. */
const SUMMED = [
  'virtualMs',
  'events',
  'changes',
  'calls',
  'messages',
  'asks',
  'requests',
  'entityEvents',
  'names',
  'ends',
];

const { nodes } = options;
const mistake = mistakeOf(options.mistake);
const isServing = options.entities || mistake?.entities === true;
const isGathering = options.gathering || mistake?.gathering === true;
const again = [
  nodes === undefined ? '' : ` --nodes ${nodes}`,
  options.entities ? ' --entities' : '',
  options.gathering ? ' --gathering' : '',
  mistake === undefined ? '' : ` --mistake '${mistake.name}'`,
].join('');
mkdirSync('.tmp/sim', { recursive: true });
await bundle(FILE, mistake?.edits);
const chosen = options.seeds ?? (options.count && [1, options.count]);
if (options.seed === undefined) await campaign(rangesOf('simulation', chosen));
else await replay(options.seed);

/**
 * Finds the planted bug whose name contains `part`. Returns undefined unless exactly one matches.
 */
function mistakeOf(part) {
  const [found, other] = MUTANTS.filter(({ name }) => part !== undefined && name.includes(part));
  return other === undefined ? found : undefined;
}

async function replay(seed) {
  const hashes = [];
  const seen = ({ hash, breach, text, trace, virtualMs, events }) => {
    hashes.push(hash);
    if (hashes.length > 1) return false;
    console.log((trace ?? []).slice(-options.tail).join('\n'));
    console.log(`\nseed ${seed}: ${virtualMs / 1_000} virtual s, ${events} events`);
    console.log(breach === null ? 'every promise was kept' : text);
    if (breach !== null) process.exitCode = 1;
    return true;
  };
  const task = { nodes, shrinkRuns: 0, tail: -1, isGathering };
  const once = { file: FILE, from: seed, to: seed, processes: 1, task, seen };
  await runSeeds(once);
  await runSeeds(once);
  console.log(`trace ${hashes[0]}\nagain ${hashes[1]}`);
  if (hashes[0] !== hashes[1]) process.exitCode = 1;
}

async function campaign(ranges) {
  const total = ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0);
  const startedMs = performance.now();
  const failures = [];
  const sums = { seeds: 0, ...Object.fromEntries(SUMMED.map((name) => [name, 0])) };
  /** Finished seeds, to continue a stopped campaign. */
  const done = new Set();
  let saidMs = startedMs;
  const seen = (result) => {
    sums.seeds += 1;
    done.add(result.seed);
    for (const name of SUMMED) sums[name] += result[name] ?? 0;
    if (result.breach !== null) {
      failures.push(result);
      const { seed, text, hash } = result;
      console.log(`\nFAILED seed ${seed} of commit ${provenance().commit}: ${text}`);
      console.log(`  trace ${hash}\n  replay: npm run sim -- --seed ${seed}${again}\n`);
    }
    if (performance.now() - saidMs > 5_000) {
      saidMs = performance.now();
      console.log(`${sums.seeds} of ${total} seeds, ${rate(sums.seeds, startedMs)}`);
    }
    return failures.length < MAX_FAILURES;
  };
  process.once('SIGINT', () => {
    for (const [from, to] of ranges) {
      let next = from;
      while (done.has(next)) next += 1;
      if (next > to) continue;
      console.log(`\nstopped; to go on: npm run sim -- --seeds ${next}..${to}${again}`);
    }
    process.exit(130);
  });
  const task = { nodes, shrinkRuns: SHRINK_RUNS, tail: options.tail, isServing, isGathering };
  for (const [from, to] of ranges) {
    if (failures.length >= MAX_FAILURES) break;
    await runSeeds({ file: FILE, from, to, processes: availableParallelism(), task, seen });
  }
  // The speed depends on what else the host runs, so it is not part of the report.
  console.log(`${sums.seeds} of ${total} seeds, ${rate(sums.seeds, startedMs)}`);
  tell(ranges, [...done], sums, failures);
}

function rate(seeds, sinceMs) {
  return `${(seeds / ((performance.now() - sinceMs) / 1_000)).toFixed(1)} a second`;
}

function tell(ranges, played, sums, failures) {
  const isUsual = chosen === undefined && !isServing && !isGathering;
  const broken = failures.map(({ seed, breach }) => `${breach.rule} (seed ${seed})`).join(', ');
  report({
    name: nodes !== undefined ? 'simulation-large' : isUsual ? 'simulation' : 'simulation-long',
    title: `Simulated clusters of ${nodes ?? '3 to 9'} nodes, each with its own faults`,
    seeds: describeRanges(ranges),
    rows: [
      {
        what: 'seeds that broke a promise',
        goal: 'none',
        measured: failures.length === 0 ? 'none' : broken,
        ok: failures.length === 0,
      },
      ...(isServing
        ? [atLeast('seeds with entities played', 1, played.length)]
        : playedRows(ranges, played)),
    ],
    notes: [
      `${(sums.virtualMs / 3_600_000).toFixed(1)} virtual hours; ` +
        `${(sums.events / 1e6).toFixed(1)} million events; ${sums.changes} nodeUp and nodeDown ` +
        `events; ${sums.calls} calls answered; ${sums.messages} messages to actors; ` +
        `${sums.asks} asks, spawns and stops settled; ${sums.requests} keyed requests; ` +
        `${sums.entityEvents} events for entities; ${sums.names} names registered; ` +
        `${sums.ends} exits reported by monitors.`,
      'A seed injects faults for 170 virtual seconds, and then lets the cluster recover. One seed ' +
        'in fifty sends ten heartbeats a second, for one minute. In one of fifty, the only faults ' +
        'are pauses, and in one of sixty, rotations of the secret. A third serve entities, with ' +
        'faults for 80 seconds. In one of ten a node fails permanently, and one of ten uses the ' +
        'phi accrual failure detector: these run for ten minutes. Seeds with entities and one in ' +
        'ten of the rest have a secret, with real keys and an intruder; the others exchange ' +
        'cheap keys. Two seeds in seven draw latencies up to 300 ms, and may have a slow node. One ' +
        'seed in five also runs a scenario for `waitForNodes`.',
    ],
  });
}
