// Prints where the gate's time went, and ends with one line that counts its tests. Reads the JSON
// reports that Vitest has written, one for each run: .tmp/tests-STEP.json or tests-STEP.N.json.
import { readdirSync, readFileSync } from 'node:fs';
import { relative } from 'node:path';

const SLOWEST = 10;
/** A later status in this list replaces an earlier one. */
const RANKS = ['skipped', 'passed', 'failed'];

const folder = process.argv[2] ?? '.tmp';
const reports = readdirSync(folder)
  .sort()
  .flatMap((file) => {
    const [, step] = /^tests-([^.]+).*\.json$/.exec(file) ?? [];
    return step ? { step, ...JSON.parse(readFileSync(`${folder}/${file}`, 'utf8')) } : [];
  });
const runs = reports.flatMap(({ step, testResults }) =>
  testResults.map(({ name, startTime, endTime, assertionResults }) => ({
    step,
    file: relative('.', name),
    seconds: (endTime - startTime) / 1000,
    tests: assertionResults,
  })),
);
const hasRun = ({ status }) => status === 'passed' || status === 'failed';

printSlowest();
printMissing();
printCount();

function printSlowest() {
  for (const step of new Set(runs.map((run) => run.step))) {
    console.log(`slowest files of ${step}:`);
    const ofStep = runs.filter((run) => run.step === step && run.tests.some(hasRun));
    for (const { file, seconds } of ofStep
      .sort((a, b) => b.seconds - a.seconds)
      .slice(0, SLOWEST)) {
      console.log(`${seconds.toFixed(1).padStart(8)} s  ${file}`);
    }
  }
}

function printMissing() {
  const missing = runs.flatMap(({ step, tests }) =>
    tests.flatMap(({ meta }) => (meta?.missing ? `skipped in ${step}: ${meta.missing}` : [])),
  );
  for (const line of new Set(missing)) console.log(line);
}

/** Each test counts once, also if a step has repeated it. */
function printCount() {
  // By file and position in it: the names of tests need not differ.
  const statuses = new Map();
  for (const { file, tests } of runs) {
    for (const [index, test] of tests.entries()) {
      const id = `${file} ${index}`;
      const now = hasRun(test) ? test.status : 'skipped';
      if (RANKS.indexOf(now) > RANKS.indexOf(statuses.get(id))) statuses.set(id, now);
    }
  }
  const count = (wanted) => [...statuses.values()].filter((status) => status === wanted).length;
  // A file with a load error has no tests, and an error outside of all tests fails none.
  const broken = reports.filter(({ success, numFailedTests }) => !success && numFailedTests === 0);
  const failed = count('failed') + broken.length;
  console.log(`${count('passed')} passed, ${failed} failed, ${count('skipped')} skipped`);
}
