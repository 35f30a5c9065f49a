// Shows the functions in which one side spends its time, with 64 requests in flight or with sends.
// Compares chartmesh with the raw connection. With --entities, profiles a node that stores events.
// Also lists the functions that V8 deoptimizes repeatedly.
//   node bench/messaging/profile.mjs [--ms 5000] [--top 16] [--target handler] [--payload small]
//     [--phase sends] [--caller] [--secret] [--entities] [--load job]
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { profileEntities } from '../durable/profile.mjs';
import { deoptFlags, deoptsIn, showDeopts } from '../support/deopts.mjs';
import { machine } from '../support/machine.mjs';
import { costsIn, showCosts } from '../support/profile.mjs';
import { duels } from '../support/rounds.mjs';

const TARGETS = ['handler', 'transition', 'machine', 'changing', 'method'];
const { ms, top, target, payload, phase, caller, secret, entities, load, json } = readOptions({
  ms: whole(5_000, { min: 50, max: 60_000 }),
  top: whole(16, { max: 1_000 }),
  target: text('handler', `one of ${TARGETS.join(', ')}`, (name) => TARGETS.includes(name)),
  payload: text('small', 'small, 1k, 64k or 1m', (name) => /^(?:small|1k|64k|1m)$/.test(name)),
  phase: text('64', '64 or sends', (name) => name === '64' || name === 'sends'),
  /** Profiles the sending side instead of the answering side. */
  caller: flag,
  secret: flag,
  /** Profiles a node that serves entities. The options for messages then have no effect. */
  entities: flag,
  /**
   * The workload for --entities. A job is created with `wait: false`, and runs under a concurrency
   * limit.
   */
  load: text('ask', 'ask, workflow or job', (name) => /^(?:ask|workflow|job)$/.test(name)),
  json: text(undefined, 'the name of a file', (name) => name !== ''),
});

/** Runs `measure` with a temporary folder, and with the name of a file for the trace of V8. */
async function traced(variant, measure) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-profile-'));
  try {
    const trace = join(folder, 'deopts');
    writeFileSync(trace, '');
    const costs = await measure({ folder, trace });
    return { variant, ...costs, deopts: deoptsIn(readFileSync(trace, 'utf8')) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Nanoseconds per message for each function. */
async function profile({ folder, trace }, script, options) {
  const unused = join(folder, 'other-deopts');
  const [callers, servers] = ['callers', 'servers'].map((name) => join(folder, name));
  const file = fileURLToPath(new URL(script, import.meta.url));
  const serverFlags = ['--cpu-prof-dir', servers, ...deoptFlags(caller ? unused : trace)];
  const flags = ['--cpu-prof', '--cpu-prof-dir', callers, ...deoptFlags(caller ? trace : unused)];
  // Each process gets its own core. On a shared core, samples also hit a process waiting for the
  // core.
  const shared = { rounds: 1, isPinned: false, ms, payloads: [payload], phases: [phase] };
  const found = await duels([{ name: script, file, flags, serverFlags, ...options }], shared);
  const measured = found.get(script)[0][payload];
  const { count, perSecond } = phase === 'sends' ? measured.sends : measured.x64;
  const side = caller ? callers : servers;
  const [name] = readdirSync(side);
  const read = JSON.parse(readFileSync(join(side, name), 'utf8'));
  // Both processes end with the last message, so earlier samples belong to the start and the
  // warm-up.
  return { perSecond, ...costsIn(read, count, read.endTime - (count / perSecond) * 1e6) };
}

const found = entities
  ? [await traced('entities', ({ trace }) => profileEntities(load, ms, deoptFlags(trace)))]
  : [
      await traced('raw', (files) => profile(files, 'raw.mjs', {})),
      await traced(target, (files) => profile(files, 'chartmesh.mjs', { target, secret })),
    ];
const rows = found.map(({ functions, ...row }) => ({ ...row, functions: functions.slice(0, top) }));

for (const row of rows) {
  showCosts(row);
  showDeopts(row.deopts);
}

const side = caller ? 'caller' : 'server';
const results = { machine: machine(), payload, phase, side, secret, ms, rows };
if (json) writeFileSync(json, `${JSON.stringify(results, null, 2)}\n`);
else console.log(JSON.stringify(results));
