// Measures the chat of examples/agent: the bytes and the WAL of a streamed answer, beside DBOS with
// its streams, and a late turn of a conversation beside an early one.
//   node bench/agent/run.mjs [--seconds 50] [--turn 500] [--rounds 20] [--only stream]
import { cpSync, readFileSync } from 'node:fs';
import pg from 'pg';
import { withProcesses } from '../../harness/fleet.mjs';
import { readOptions, text, whole } from '../../harness/options.mjs';
import { usageOf } from '../capacity/usage.mjs';
import { installed } from '../durable/rivals.mjs';
import { onServer } from '../durable/server.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { machine } from '../support/machine.mjs';

const EXAMPLE = new URL('../../examples/agent/', import.meta.url);
const ANSWER_BYTES = 20_000;
/** From this turn on, the example's prompt has its full size. */
const EARLY_TURN = 10;
const PARTS = { stream, conversation };

const { seconds, turn, rounds, only } = readOptions({
  /** How long the streamed answer takes. */
  seconds: whole(50, { max: 100 }),
  /** The number of the late turn, whose cost is compared with that of an early one. */
  turn: whole(500, { min: EARLY_TURN, max: 100_000 }),
  rounds: whole(20, { max: 100 }),
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
});

const programs = install();
const goals = [];
for (const part of only ? [only] : Object.keys(PARTS)) goals.push(...(await PARTS[part]()));
console.log(JSON.stringify(machine()));
showGoals(goals);

/**
 * Installs the packages, and copies the example next to them. There its imports of `chartmesh`
 * resolve to the current build.
 */
function install() {
  const { dependencies } = JSON.parse(readFileSync(new URL('package.json', EXAMPLE), 'utf8'));
  const packages = ['ai', 'zod'].map((name) => `${name}@${dependencies[name]}`);
  const dbos = '@dbos-inc/dbos-sdk';
  const found = installed('agent', [
    { name: 'chartmesh', file: 'chartmesh.mjs', packages, loads: 'ai' },
    { name: 'DBOS', file: 'dbos.mjs', packages: [`${dbos}@5.3.0`], loads: dbos },
  ]);
  if (found[0]?.name !== 'chartmesh') throw new Error('The example needs the AI SDK');
  const filter = (path) => !/\/(node_modules|package\.json)$/.test(path);
  cpSync(EXAMPLE, new URL('example/', found[0].options.importer), { recursive: true, filter });
  return found;
}

/** Gives the program a new process and a new server. `measure` gets a function that runs a turn. */
function withProgram({ name, file, options }, measure) {
  return onServer((server) =>
    withProcesses(async (boot) => {
      const program = boot(name, new URL(file, import.meta.url));
      await program.start({ nodeName: 'bench' }, { ...options, postgres: server.options });
      const client = new pg.Client(server.options);
      await client.connect();
      const run = (chat, plan) => program.ask('turn', chat, { answerBytes: ANSWER_BYTES, ...plan });
      const costOf = async (chat, plan) => {
        const before = await usageOf(server, client);
        const own = await run(chat, plan);
        const after = await usageOf(server, client);
        const walBytes = after.walBytes - before.walBytes;
        return { ...own, walBytes, databaseMs: after.cpuMs - before.cpuMs };
      };
      return measure({ run, costOf }).finally(async () => {
        await program.end();
        await client.end();
      });
    }),
  );
}

/** Bytes are counts, and each program has its own server, so the programs can run at once. */
async function stream() {
  const measured = (program) =>
    withProgram(program, async ({ run, costOf }) => {
      await run('warm-up', { questionBytes: 100, answerMs: 1_000 });
      const cost = await costOf('measured', { questionBytes: 100, answerMs: seconds * 1_000 });
      return { program: program.name, ...cost };
    });
  const rows = await Promise.all(programs.map(measured));
  console.table(
    rows.map(({ program, updates, pageBytes, rowBytes = 0, walBytes }) => ({
      program,
      'updates of the page': updates,
      'kB to the page': inKb(pageBytes),
      'of these, rows': inKb(rowBytes),
      'kB of WAL': inKb(walBytes),
    })),
  );
  const [own, base] = rows;
  const bytes = { measured: own.pageBytes / ANSWER_BYTES };
  const goals = [judged('bytes to the page / text', bytes, { atMost: 6 })];
  if (base === undefined) return goals;
  return [
    ...goals,
    judged('WAL / DBOS', { measured: own.walBytes / base.walBytes }, { atMost: 1 }),
  ];
}

/**
 * Compares the cost of a late turn of a long chat with that of an early turn. The early turns
 * belong to other chats, and alternate with the late ones. If they were measured at the start of
 * the same chat, they would include the warm-up of the process, and make the ratio look too good.
 */
function conversation() {
  return withProgram(programs[0], async ({ run, costOf }) => {
    const plan = { questionBytes: 10_000, answerMs: 0 };
    for (let done = 1; done < turn; done += 1) await run('long', plan);
    for (let round = 0; round < rounds; round += 1) {
      for (let done = 1; done < EARLY_TURN; done += 1) await run(`short-${round}`, plan);
    }
    const [early, late] = [[], []];
    for (let round = 0; round < rounds; round += 1) {
      const both = [
        async () => early.push(await costOf(`short-${round}`, plan)),
        async () => late.push(await costOf('long', plan)),
      ];
      for (const measure of round % 2 === 0 ? both : both.reverse()) await measure();
    }
    // PostgreSQL's CPU time comes in ticks of 10 ms, so only its mean is meaningful.
    const mean = (costs, name) => costs.reduce((sum, cost) => sum + cost[name], 0) / costs.length;
    const cpuMs = (costs) => mean(costs, 'nodeMs') + mean(costs, 'databaseMs');
    console.table(
      [early, late].map((costs) => ({
        turn: costs === early ? `${EARLY_TURN}` : `${turn} to ${turn + rounds - 1}`,
        'kB of WAL': inKb(mean(costs, 'walBytes')),
        'CPU ms of Node.js': Math.round(mean(costs, 'nodeMs')),
        'CPU ms of PostgreSQL': Math.round(mean(costs, 'databaseMs')),
      })),
    );
    const ratios = {
      WAL: mean(late, 'walBytes') / mean(early, 'walBytes'),
      'CPU time': cpuMs(late) / cpuMs(early),
    };
    return Object.entries(ratios).map(([what, measured]) =>
      judged(`${what} of turn ${turn} / turn ${EARLY_TURN}`, { measured }, { atMost: 1.5 }),
    );
  });
}

function inKb(bytes) {
  return Math.round(bytes / 100) / 10;
}
