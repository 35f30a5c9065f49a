// Counts the instructions of a small ask, an event of a room or an entity, a job and a creation in a
// burst, beside the last release. Unlike times, these counts show a small change on a busy host.
//   npm run bench -- instructions [--only ask] [--rounds 3] [--optimized]
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { run } from '../../harness/child-process.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { hasRelease, releaseDist, TODAYS_DIST } from '../support/release.mjs';

const LOADS = ['ask', 'room', 'event', 'job', 'creation'];
const MAX_RATIO = 1.03;
/**
 * `warmUp` is the number of rounds before the counting begins. V8 still optimizes the code of a job
 * after thousands of jobs, and its compiler's instructions would hide the difference between the
 * builds. So the optimizers are off by default. Asks settle soon enough for `--optimized`.
 */
const TIERS = {
  baseline: { warmUp: 4, flags: ['--no-opt', '--no-maglev', '--always-sparkplug'] },
  optimized: { warmUp: 60, flags: [] },
};
/**
 * Background threads would make the counts depend on the scheduler. The fixed sizes of the heap give
 * both builds the same collections, and keep full ones out of the rounds.
 */
const V8_FLAGS = [
  '--single-threaded',
  '--min-semi-space-size=4',
  '--max-semi-space-size=4',
  '--initial-old-space-size=1024',
];
const PROGRAM = fileURLToPath(new URL('process.mjs', import.meta.url));

const { only, rounds, optimized } = readOptions({
  only: text(undefined, LOADS.join(', '), (name) => LOADS.includes(name)),
  rounds: whole(3, { max: 99 }),
  optimized: flag,
});
const { warmUp, flags } = optimized ? TIERS.optimized : TIERS.baseline;
if (spawnSync('valgrind', ['--version']).error) {
  console.log('skipped: Valgrind is not installed');
  process.exit();
}
if (!hasRelease()) process.exit();

/** Resolves to the instructions for one unit of work in each round, in ascending order. */
async function countsOf(name, dist) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-instructions-'));
  const file = join(folder, 'counts');
  const callgrind = [
    ...['--quiet', '--tool=callgrind', '--instr-atstart=no'],
    ...['--dump-before=uv_os_getpriority', `--callgrind-out-file=${file}`],
  ];
  try {
    const {
      status,
      stderr,
      stdout: units,
    } = await run(
      'valgrind',
      [...callgrind, process.execPath, ...V8_FLAGS, ...flags, PROGRAM, name, warmUp, rounds],
      { env: { ...process.env, BENCH_DIST: dist } },
    );
    if (status !== 0) throw new Error(`valgrind has ended with the code ${status}: ${stderr}`);
    // The files are numbered from 1, and the first one has no round.
    return Array.from({ length: rounds }, (_, round) => {
      const [, total] = /^totals: (\d+)$/m.exec(readFileSync(`${file}.${round + 2}`, 'utf8'));
      return Math.round(total / units);
    }).sort((a, b) => a - b);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

const dists = { today: TODAYS_DIST, [LAST_RELEASE]: releaseDist() };
const goals = [];
for (const load of only ? [only] : LOADS) {
  const found = await Promise.all(Object.values(dists).map((dist) => countsOf(load, dist)));
  for (const [index, build] of Object.keys(dists).entries())
    console.log(`${load}, ${build}: ${found[index].join(', ')}`);
  // A compilation or a collection only adds to a round, so the least count is the most repeatable.
  const measured = found[0][0] / found[1][0];
  const says = `instructions of one ${load}, as a ratio to ${LAST_RELEASE}`;
  goals.push(judged(says, { measured }, { atMost: MAX_RATIO, ofRelease: true }));
}
showGoals(goals);
console.log(JSON.stringify(machine()));
