// Compares the CPU time of a complete search of two faults with that of release 0.2.0. Each search
// has a new process. A search that reaches the cap gives a lower bound of the ratio.
//   node bench/explore/run.mjs [--seconds 180] [--only saga]
import { execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { buildRelease, releaseFolder, releaseProblem } from '../../harness/release.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';

const RELEASE = '0.2.0';
const SCENARIOS = ['saga', 'transfer', 'dunning'];
const MIN_RATIO = 10;

const { seconds, only } = readOptions({
  /** The most CPU time of one search. */
  seconds: whole(180, { max: 3_600 }),
  only: text(undefined, SCENARIOS.join(', '), (name) => SCENARIOS.includes(name)),
});

const problem = releaseProblem(RELEASE);
if (problem !== null) throw new Error(problem);
buildRelease(RELEASE);
const today = fileURLToPath(new URL('scenarios', import.meta.url));
// Within the release's folder, `chartmesh` resolves to that release.
const released = join(releaseFolder(RELEASE), `explore-${only ?? 'all'}`);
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
    'runs of 0.2.0': base.runs,
    'CPU s of 0.2.0': shown(base),
  })),
);
console.log(JSON.stringify(machine()));
showGoals(
  results.map(({ name, own, base }) => {
    const says = `CPU time of ${name}, 0.2.0 / today${base.isComplete ? '' : ', a lower bound'}`;
    const measured = own.isComplete ? base.seconds / own.seconds : 0;
    return judged(
      says,
      { measured },
      { atLeast: MIN_RATIO, ofRelease: own.isComplete || base.isComplete },
    );
  }),
);

function search(folder, name) {
  const args = [join(folder, 'search.mjs'), name, String(seconds)];
  return JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' }));
}

function shown({ seconds: used, isComplete }) {
  return `${isComplete ? '' : 'over '}${used.toFixed(1)}`;
}
