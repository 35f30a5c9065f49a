// The campaign of simulated clusters: `npm run sim`.
//
//   npm run sim                      1,000 seeds; the gate runs the first 100
//   npm run sim -- --seed 42         one seed, twice, with the hash of its trace; `--tail 200`
//   npm run sim -- --seeds 5..80     a range; `--count 500` for the first ones
//   npm run sim -- --nodes 20        clusters of that size
//   npm run sim -- --entities        only the seeds whose nodes serve entities
//   npm run sim -- --gathering       only the scenarios for `waitForNodes`, for every seed
//   npm run sim -- --mistake 'no backoff'   with a planted bug, see ../planted-bugs/cluster.mjs
//   npm run sim -- --record          writes docs/figures
//
// A failed seed names the rule that the cluster broke:
//   I1   a node is up only with a proven session
//   I2   `nodeUp` and `nodeDown` alternate for each life of a node
//   I3   two nodes share at most one session
//   I4   no node is down before the silence limit T
//   I5   a dead node is reported soon after T
//   I6   all nodes agree once the faults are over
//   I7   messages arrive once, in order, and never from a closed session
//   I8   each call settles once, by its own answer or a true error
//   I9   queues and dials stay within their limits
//   I10  a stopped node leaves nothing behind
//   I11  nodes that left or are forgotten are not dialled
//   D3   after a pause a node blames only itself
//   D4   other nodes are asked about a silent node, and told only what they report
//   D6   of two lives of one name the later joins if the earlier is dead
//   D8   a link that takes no data is closed
//   D9   a node that is not heard doubts the link
//   D10  dials are spaced
//   D13  `nodeUp` of a flapping node waits
//   D14  different views are repaired
//   N1   all nodes agree on the holder of a name
//   N2   a monitor reports the end of its actor once
//   K1   a keyed request settles in time, by its own answer or a true error
//   K2   no handler gets a request twice
//   K3   the owner answers for each shard once the faults are over
//   K4   a stopped node leaves no request
//   E1   an entity runs each acknowledged event once, in the order of its sender
//   E2   no answer of an entity is older than what it has acknowledged
//   E3   delays of entities end at their times
//   E4   work that an entity begins has a key of its own, and ends
//   E5   messages between entities arrive once and in order
//   E6   a shard has one owner after another, and no node loses its shards without a reason
//   E7   every node reaches every entity once the faults are over
//   W1   a node with `waitForNodes` runs only once it has that many nodes and their names
//   W2   a waiting node takes no work
//   W3   a restart of the only seed loses no acknowledged event of a room
//   W4   without a seed, absent nodes are redialled quickly, for ten minutes and unless they reject
//   W5   a waiting node warns once after ten seconds, and a stop ends the wait
//   S0   the program fails
//   S1 to S3  an unexplained status, warning or name conflict
import { mkdirSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { fileURLToPath } from 'node:url';
import { bundle } from '../../harness/bundle.mjs';
import { flag, range, readOptions, text, whole } from '../../harness/options.mjs';
import { provenance } from '../../harness/provenance.mjs';
import { report } from '../../harness/report.mjs';
import { runSeeds } from '../../harness/seed-workers.mjs';
import { MUTANTS } from '../planted-bugs/cluster.mjs';

process.chdir(fileURLToPath(new URL('../..', import.meta.url)));
const options = readOptions({
  seed: whole(undefined, { min: 0 }),
  seeds: range(undefined, { min: 0 }),
  count: whole(1_000),
  nodes: whole(undefined, { min: 3, max: 100 }),
  tail: whole(40),
  entities: flag,
  gathering: flag,
  mistake: text(undefined, 'part of the name of one mistake that is known', (part) =>
    Boolean(mistakeOf(part)),
  ),
  record: flag,
});
const FILE = '.tmp/sim/worker.mjs';
/** Enough failures to see a common cause. */
const MAX_FAILURES = 3;
const SHRINK_RUNS = 150;
const GOAL_S = 165;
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
if (options.seed === undefined) await campaign(...(options.seeds ?? [1, options.count]));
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

async function campaign(from, to) {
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
      console.log(`${sums.seeds} of ${to - from + 1} seeds, ${rate(sums.seeds, startedMs)}`);
    }
    return failures.length < MAX_FAILURES;
  };
  process.once('SIGINT', () => {
    let next = from;
    while (done.has(next)) next += 1;
    console.log(`\nstopped; to go on: npm run sim -- --seeds ${next}..${to}${again}`);
    process.exit(130);
  });
  const task = { nodes, shrinkRuns: SHRINK_RUNS, tail: options.tail, isServing, isGathering };
  await runSeeds({ file: FILE, from, to, processes: availableParallelism(), task, seen });
  tell(from, to, sums, failures, (performance.now() - startedMs) / 1_000);
}

function rate(seeds, sinceMs) {
  return `${(seeds / ((performance.now() - sinceMs) / 1_000)).toFixed(1)} a second`;
}

function tell(from, to, sums, failures, seconds) {
  // The time is recorded only for the usual seeds. On a busy machine the time says nothing.
  const isUsual = from === 1 && to === 1_000 && !isServing && !isGathering;
  const isTimed = options.record && isUsual && nodes === undefined;
  const broken = failures.map(({ seed, breach }) => `${breach.rule} (seed ${seed})`).join(', ');
  report({
    name: nodes !== undefined ? 'simulation-large' : isUsual ? 'simulation' : 'simulation-long',
    title: `Simulated clusters of ${nodes ?? '3 to 9'} nodes, each with its own faults`,
    seeds: `${from} to ${to}`,
    rows: [
      {
        what: 'seeds that broke a promise',
        goal: 'none',
        measured: failures.length === 0 ? 'none' : broken,
        ok: failures.length === 0,
      },
      {
        what: 'seeds run',
        goal: isServing ? 'all with entities' : `${to - from + 1}`,
        measured: `${sums.seeds}`,
        ok: isServing ? sums.seeds > 0 : sums.seeds === to - from + 1,
      },
      {
        what: 'wall time',
        goal: isTimed ? `at most ${GOAL_S} s` : 'none set',
        measured: `${seconds.toFixed(0)} s`,
        ok: !isTimed || seconds <= GOAL_S,
      },
    ],
    notes: [
      `${(sums.seeds / seconds).toFixed(1)} seeds a second on ${availableParallelism()} cores; ` +
        `${(sums.virtualMs / 3_600_000).toFixed(1)} virtual hours; ` +
        `${(sums.events / 1e6).toFixed(1)} million events; ${sums.changes} nodeUp and nodeDown ` +
        `events; ${sums.calls} calls answered; ${sums.messages} messages to actors; ` +
        `${sums.asks} asks, spawns and stops settled; ${sums.requests} keyed requests; ` +
        `${sums.entityEvents} events for entities; ${sums.names} names registered; ` +
        `${sums.ends} exits reported by monitors.`,
      'A seed injects faults for 170 virtual seconds, and then lets the cluster recover. One seed ' +
        'in fifty sends ten heartbeats a second, for one minute. In one of fifty, the only faults ' +
        'are pauses. A third serve entities, with faults for 80 seconds. In one of ten a node ' +
        'fails permanently, and one of ten uses the phi accrual failure detector: these run for ' +
        'ten minutes. Seeds with entities and one in ten of the rest have a secret, with real ' +
        'keys and an intruder; the others exchange cheap keys. One seed in five also runs a ' +
        'scenario for `waitForNodes`.',
    ],
  });
}
