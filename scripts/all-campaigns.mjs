// `npm run campaign -- all`: runs each campaign of scripts/reliability/guarantees.ts in turn,
// and fails if one of them has failed.
//
// With `--record` it skips the results that were recorded for this version, so an interrupted run
// can be resumed, and then writes the page. A failure is repeated only after a change of `src/`.
// `--list` only prints what would run.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { spawn } from '../harness/child-process.mjs';
import { flag, readOptions, refuse } from '../harness/options.mjs';
import { provenance, recordingObstacle } from '../harness/provenance.mjs';
import { circumstances, save } from '../harness/report.mjs';
import {
  CAMPAIGNS,
  crashed,
  dueCampaigns,
  hasFailed,
  outdated,
  PAGE_PATH,
  recordedFigures,
  reliabilityPage,
} from './reliability.ts';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const { record, list } = readOptions({ record: flag, list: flag });

const due = record ? dueCampaigns(recordedFigures(), provenance()) : CAMPAIGNS;
if (list) {
  for (const { command } of due) console.log(command);
  process.exit();
}

// Ctrl-C reaches the campaign too, which gets the time to stop its servers.
let isInterrupted = false;
process.on('SIGINT', () => {
  isInterrupted = true;
});

const failed = new Set();
for (const [index, campaign] of due.entries()) {
  const { command } = campaign;
  // The checkout may have changed during the last campaign.
  const obstacle = record && recordingObstacle();
  if (obstacle) refuse(obstacle);
  console.log(`\n[${index + 1} of ${due.length}] ${command}`);
  const startedMs = performance.now();
  const status = await run(command);
  if (isInterrupted) process.exit(130);
  if (status !== 0) failed.add(command);
  if (status !== 0 && record) recordFailure(campaign, status);
  const seconds = Math.round((performance.now() - startedMs) / 1_000);
  console.log(
    `[${index + 1} of ${due.length}] ${status === 0 ? 'passed' : 'FAILED'}, ${seconds} s`,
  );
}

const missing = [];
if (record) {
  const recorded = recordedFigures();
  writeFileSync(PAGE_PATH, reliabilityPage(recorded));
  const stale = outdated(recorded, provenance());
  missing.push(...dueCampaigns(recorded, provenance()).map(({ command }) => command));
  // A recorded failure stays a failure when the run is resumed.
  for (const each of recorded)
    if (!stale.includes(each) && hasFailed(each)) failed.add(each.command);
}
for (const command of failed) console.error(`failed: ${command}`);
for (const command of missing) console.error(`no result for this code: ${command}`);
if (failed.size + missing.length > 0) process.exitCode = 1;
else console.log('\nAll campaigns have passed.');

/** Without this, a resumed run would repeat a campaign that has crashed, or count it as passed. */
function recordFailure(campaign, status) {
  const result = recordedFigures().find(({ command }) => command === campaign.command);
  if (result && hasFailed(result) && outdated([result], provenance()).length === 0) return;
  save({ ...crashed(campaign, status), ...circumstances(), ...provenance() });
}

async function run(command) {
  const words = command.split(' ').filter((word, at) => at > 1 && word !== '--');
  const args = ['scripts/run.mjs', ...words, ...(record ? ['--record'] : [])];
  const [status, signal] = await once(spawn(process.execPath, args, { stdio: 'inherit' }), 'exit');
  return status ?? signal;
}
