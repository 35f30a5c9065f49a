// Measures whole workflows beside DBOS and Graphile Worker on the same PostgreSQL. An order is
// created, runs three steps, and its caller awaits the result.
//   node bench/workflows/run.mjs [--rounds 5] [--ms 2000] [--seconds 60] [--only rates]
//     [--release 121bcbef]
import { withProcesses } from '../../campaigns/support/fleet.mjs';
import { readOptions, text, whole } from '../../campaigns/support/options.mjs';
import { measureFeedCost } from '../durable/costs.mjs';
import { judged, showGoals } from '../durable/goals.mjs';
import { measureRates, ratioOf } from '../durable/rates.mjs';
import { CONNECTIONS, installed } from '../durable/rivals.mjs';
import { onServer } from '../durable/server.mjs';
import { machine } from '../support/machine.mjs';
import { short } from '../support/rounds.mjs';
import { besideRelease, COMPARABLE } from './beside-release.mjs';
import { RIVALS } from './rivals.mjs';

const CALLERS = [1, 100];
const RATE_GOALS = [
  { callers: 100, base: 'DBOS', atLeast: 4 },
  { callers: 100, base: 'Graphile Worker', atLeast: 1 },
  { callers: 1, base: 'DBOS', atLeast: 1.5 },
  { callers: 1, base: 'Graphile Worker', atLeast: 1 },
];
const MAX_RSS_RATIO = 1.5;
const MAX_FEED_RATIO = 2.5;
const MAX_BATCH_RATIO = 2;
const PARTS = {
  rates,
  memory,
  feed: () => feedCost('a feed', ['feed', 'feed-insert'], MAX_FEED_RATIO),
  batch: () => feedCost('a batch handler that inserts a row', ['feed-batch'], MAX_BATCH_RATIO),
  release,
};

const { rounds, ms, seconds, only, ...values } = readOptions({
  rounds: whole(5, { max: 100 }),
  ms: whole(2_000, { min: 50, max: 60_000 }),
  /** How long a program runs at full rate before its RSS is read. */
  seconds: whole(60, { max: 100 }),
  /** The release that `--only release` compares with. */
  release: text(COMPARABLE.at(-1), COMPARABLE.join(', '), (name) => COMPARABLE.includes(name)),
  only: text(undefined, Object.keys(PARTS).join(', '), (part) => Object.hasOwn(PARTS, part)),
});

const goals = [];
for (const part of only ? [only] : Object.keys(PARTS)) goals.push(...(await PARTS[part]()));
console.log(JSON.stringify(machine()));
showGoals(goals);

function programs() {
  return [{ name: 'chartmesh', file: 'chartmesh.mjs' }, ...installed('workflows', RIVALS)];
}

function programOn(server, { name, file, options }) {
  const shared = { postgres: server.options, connections: CONNECTIONS };
  return { name, file: new URL(file, import.meta.url), options: { ...shared, ...options } };
}

async function rates() {
  const rows = await onServer((server) => {
    const running = programs().map((program) => programOn(server, program));
    return measureRates({ server, programs: running, callers: CALLERS, rounds, ms });
  });
  console.table(
    rows.map(({ callers, program, perSecond, p50Ms, cpuUs }) => ({
      callers,
      program,
      'orders/s': short(perSecond),
      'p50 ms': p50Ms.toPrecision(3),
      'cpu us': short(cpuUs),
    })),
  );
  return RATE_GOALS.flatMap(({ callers, base, ...bounds }) => {
    const ratio = ratioOf(rows, 'perSecond', callers, 'chartmesh', base);
    return ratio === null
      ? []
      : [judged(`orders/s of ${callers} callers / ${base}`, ratio, bounds)];
  });
}

/** Each program gets a new process and a new server, so that no earlier run counts. */
async function memory() {
  const rows = [];
  for (const program of programs().filter(({ name }) => name !== 'Graphile Worker')) {
    const result = await onServer((server) =>
      withProcesses(async (boot) => {
        const { name, file, options } = programOn(server, program);
        const running = boot(name, file);
        await running.start({ nodeName: 'bench' }, options);
        return running.ask('run', Math.max(...CALLERS), seconds * 1_000);
      }),
    );
    rows.push({ program: program.name, ...result });
  }
  console.table(
    rows.map(({ program, perSecond, rssMiB }) => ({
      program,
      'orders/s': short(perSecond),
      'RSS MiB': short(rssMiB),
    })),
  );
  const [own, base] = rows;
  if (base === undefined) return [];
  const says = `RSS after ${seconds} s / ${base.program}`;
  return [judged(says, { measured: own.rssMiB / base.rssMiB }, { atMost: MAX_RSS_RATIO })];
}

async function feedCost(what, feeds, atMost) {
  const { rows, ratio } = await onServer((server) =>
    measureFeedCost({ server, rounds, ms, feeds }),
  );
  console.table(
    rows.map(({ program, perSecond, cpuUs }) => ({
      program,
      'events/s': short(perSecond),
      'cpu us': short(cpuUs),
    })),
  );
  return [judged(`time of an event with ${what} / without`, ratio, { atMost })];
}

function release() {
  return besideRelease(values.release, { rounds, ms });
}
