// Prints one line about the last runs of tests, from the JSON reports written by vitest in CI. Each
// test counts once, also if one step has left it to another, or has repeated it.
import { readdirSync, readFileSync } from 'node:fs';

const FOLDER = new URL('../.tmp/', import.meta.url);
const reports = readdirSync(FOLDER)
  .filter((file) => /^tests(-.+)?\.json$/.test(file))
  .map((file) => JSON.parse(readFileSync(new URL(file, FOLDER), 'utf8')));

/** A later status in this list replaces an earlier one. `full` is left to the full gate. */
const RANKS = ['full', 'skipped', 'passed', 'failed'];

/** By file and place in it: the names of tests need not differ. */
const tests = new Map();
for (const { name, assertionResults } of reports.flatMap(({ testResults }) => testResults)) {
  for (const [index, { status, tags = [] }] of assertionResults.entries()) {
    const id = `${name} ${index}`;
    const unrun = tags.includes('full') ? 'full' : 'skipped';
    const now = status === 'passed' || status === 'failed' ? status : unrun;
    if (RANKS.indexOf(now) > RANKS.indexOf(tests.get(id))) tests.set(id, now);
  }
}
const count = (wanted) => [...tests.values()].filter((status) => status === wanted).length;

/** A file with a load error has no tests, and an error outside of all tests fails none. */
const broken = reports.filter(
  ({ success, numFailedTests }) => !success && numFailedTests === 0,
).length;

console.log(
  `${count('passed')} passed, ${count('failed') + broken} failed, ${count('skipped')} skipped`,
);
