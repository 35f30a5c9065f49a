// Prints the measurements of a campaign as a table. With `--record`, also writes them as JSON for
// docs/internals/reliability.md (`npm run docs:reliability`).
import { mkdirSync, writeFileSync } from 'node:fs';
import { arch, cpus, release, totalmem, type } from 'node:os';
import { fileURLToPath } from 'node:url';
import { npmCommand } from './npm-command.mjs';
import { provenance } from './provenance.mjs';
import { isFigure } from './verdict.mjs';

const FIGURES_DIR = fileURLToPath(new URL('../docs/figures/', import.meta.url));
/** The campaign measures the build of its start, even if `src/` changes meanwhile. */
const AT_START = process.argv.includes('--record') ? provenance() : null;

/**
 * @typedef {object} Row
 * @property {string} what The measured subject, such as 'nodeDown at the other nodes'.
 * @property {string} goal In words with a unit, such as 'none' or 'at most 180 s'.
 * @property {string} measured With the same unit, such as '0' or '131 s'.
 * @property {boolean} ok True when the goal was met.
 *
 * @typedef {object} Figures
 * @property {string} name The file's name, in kebab-case.
 * @property {string} title One line for a reader without knowledge of the campaign.
 * @property {string | null} seeds The range of seeds, or null without random input.
 * @property {readonly Row[]} rows
 * @property {readonly string[]} [notes] Information needed to judge the figures.
 * @property {boolean} [judgesSpeed] Whether a figure that misses its goal fails the campaign, too.
 */

/**
 * Prints the figures. With `--record` on the command line, also writes them to docs/figures. Sets
 * the exit code if a guarantee has failed.
 *
 * @param {Figures} figures
 */
export function report(figures) {
  const { name, title, seeds, rows, notes = [], judgesSpeed = false } = figures;
  const isJudged = (row) => judgesSpeed || !isFigure(row);
  const resultOf = (row) => {
    if (isJudged(row)) return row.ok ? 'passed' : 'FAILED';
    return row.ok ? 'figure' : 'figure, above its goal';
  };
  const command = npmCommand(process.argv).whole;
  console.log(`\n${title}`);
  console.table(
    rows.map((row) => ({
      what: row.what,
      goal: row.goal,
      measured: row.measured,
      result: resultOf(row),
    })),
  );
  for (const note of notes) console.log(`  ${note}`);
  const record = { name, title, command, seeds, ...circumstances(), rows, notes };
  console.log(JSON.stringify(record));
  if (process.argv.includes('--record')) save(record);
  if (rows.some((row) => isJudged(row) && !row.ok)) process.exitCode = 1;
}

export function save(record) {
  mkdirSync(FIGURES_DIR, { recursive: true });
  writeFileSync(`${FIGURES_DIR}${record.name}.json`, `${JSON.stringify(record, null, 2)}\n`);
}

/** The machine, the versions and the date, without which a figure has no meaning. */
export function circumstances() {
  const [cpu] = cpus();
  return {
    machine: `${cpus().length} x ${cpu?.model.trim() ?? arch()}, ${gibibytes(totalmem())} GiB`,
    system: `${type()} ${release()}`,
    node: process.version,
    date: new Date().toISOString().slice(0, 10),
    ...(AT_START ?? provenance()),
  };
}

function gibibytes(bytes) {
  return Math.round(bytes / 2 ** 30);
}
