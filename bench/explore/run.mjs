// Compares the CPU time of a complete search of two faults with that of the last release. Each
// search has a new process.
//   node bench/explore/run.mjs [--seconds 180] [--only saga]
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { LAST_RELEASE } from '../../harness/release.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';
import { releaseDist } from '../support/release.mjs';

const SCENARIOS = ['saga', 'transfer', 'dunning'];

const { seconds, only } = readOptions({
  /** The most CPU time of one search. */
  seconds: whole(180, { max: 3_600 }),
  only: text(undefined, SCENARIOS.join(', '), (name) => SCENARIOS.includes(name)),
});

const today = fileURLToPath(new URL('scenarios', import.meta.url));
// Within the release's folder, `chartmesh` resolves to that release.
const released = fileURLToPath(new URL(`../explore-${only ?? 'all'}`, releaseDist()));
cpSync(today, released, { recursive: true });

const results = (only ? [only] : SCENARIOS).map((name) => ({
  name,
  own: search(today, name),
  base: search(released, name),
}));
console.table(
  results.map(({ name, own, base }) => ({
    scenario: name,
    runs: own.runs,
    'CPU s': shown(own),
    'runs of the release': base.runs,
    'CPU s of the release': shown(base),
  })),
);
console.log(JSON.stringify(machine()));
showGoals(
  results.map(({ name, own, base }) => {
    // A search that has reached the cap gives only a bound of the ratio.
    const says = `CPU time of ${name} / ${LAST_RELEASE}${own.isComplete && base.isComplete ? '' : ', capped'}`;
    return judged(says, { measured: own.seconds / base.seconds }, { atMost: 1.1, ofRelease: true });
  }),
);

function search(folder, name) {
  const args = [join(folder, 'search.mjs'), name, String(seconds)];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
}

function shown({ seconds: used, isComplete }) {
  return `${isComplete ? '' : 'over '}${used.toFixed(1)}`;
}
