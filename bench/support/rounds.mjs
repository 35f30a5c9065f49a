// Runs several variants for several rounds. Each round starts new processes for all variants, which
// take turns in short slices. A slow second of the machine then affects all variants alike.
import { on, once } from 'node:events';
import { spawn } from '../../harness/child-process.mjs';

/** The core shared by both processes and their child processes. */
const CORE = '0';
/** Runs the command that follows it on that core. */
export const PINNED = ['taskset', '-c', CORE];
/** A time slice must be long compared with the time that 64 asks take. */
const sliceMsOf = (payload) => (payload.startsWith('1m') ? 500 : 100);

export const METRICS = {
  'one p50 us': (result) => result.one?.p50Us,
  'one p99 us': (result) => result.one?.p99Us,
  'one cpu s/M': (result) => result.one?.cpuPerMillion,
  'x1 asks/s': (result) => result.x1?.perSecond,
  'x64 asks/s': (result) => result.x64?.perSecond,
  'x64 cpu s/M': (result) => result.x64?.cpuPerMillion,
  'x256 asks/s': (result) => result.x256?.perSecond,
  'x256 cpu s/M': (result) => result.x256?.cpuPerMillion,
  'sends/s': (result) => result.sends?.perSecond,
  'sends cpu s/M': (result) => result.sends?.cpuPerMillion,
};

/**
 * @typedef {object} Variant
 * @property {string} name
 * @property {string} file A program that calls `duel`.
 * @property {string[]} [only] The payloads that the variant is measured with, if not all.
 * @property {string[]} [phases] The same for phases.
 * @property {string[]} [flags] Node.js flags for both processes.
 *
 * The other fields of a variant are options for its program.
 *
 * @returns {Promise<Map<string, object[]>>} By name, what every round gave.
 */
export async function duels(variants, { rounds, isPinned, ms, payloads, phases }) {
  const found = new Map(variants.map(({ name }) => [name, []]));
  const wanted = variants.filter(({ only }) => payloads.some((name) => allows(only, name)));
  for (let round = 0; round < rounds; round += 1) {
    const clients = [];
    for (const variant of wanted) clients.push(await startClient(variant, isPinned));
    for (const payload of payloads) {
      // 256 MiB in flight would take longer than the time limit of an ask.
      for (const phase of phases.filter((name) => name !== '256' || !payload.startsWith('1m'))) {
        const taking = clients.filter((c) => allows(c.only, payload) && allows(c.phases, phase));
        await takeTurns(taking, payload, phase, ms);
      }
    }
    for (const { name, results, end } of clients) {
      await end();
      found.get(name).push(results);
    }
  }
  return found;
}

const allows = (names, name) => names?.includes(name) ?? true;

/** Measures each client for `ms` in all, and adds the figures to its results. */
async function takeTurns(clients, payload, phase, ms) {
  for (const { order } of clients) await order({ payload, phase });
  const slices = clients.map(() => []);
  const sliceMs = Math.min(ms, sliceMsOf(payload));
  for (let done = 0; done < ms; done += sliceMs) {
    for (const [at, { order }] of clients.entries()) slices[at].push(await order({ ms: sliceMs }));
  }
  const key = /^\d/.test(phase) ? `x${phase}` : phase;
  for (const [at, { results }] of clients.entries()) {
    results[payload] = { ...results[payload], [key]: figuresOf(slices[at]) };
  }
}

function figuresOf(slices) {
  const sum = (field) => slices.reduce((total, slice) => total + slice[field], 0);
  const count = sum('count');
  const times = slices.flatMap((slice) => slice.times ?? []).sort((a, b) => a - b);
  const quantile = (q) => times[Math.floor(times.length * q)];
  return {
    ...{ count, perSecond: count / sum('seconds'), cpuPerMillion: (sum('cpu') / count) * 1e6 },
    ...{ p50Us: quantile(0.5), p99Us: quantile(0.99) },
  };
}

/** The command and its arguments. `taskset` pins a program from its start, with its children. */
export function nodeCommand(args, isPinned) {
  return isPinned ? ['taskset', ['-c', CORE, process.execPath, ...args]] : [process.execPath, args];
}

/** Starts the program of a variant, and waits until its two sides are connected. */
async function startClient({ name, file, only, phases, flags = [], ...options }, isPinned) {
  const args = [...flags, file, JSON.stringify({ role: 'client', options })];
  const stdio = ['ignore', 'inherit', 'inherit', 'ipc'];
  const child = spawn(...nodeCommand(args, isPinned), { stdio });
  const exited = once(child, 'exit').then(([status]) => {
    if (isPinned && status === 127) throw new Error('taskset is not installed: use --unpinned');
    if (status !== 0) throw new Error(`${file} ended with ${status}`);
  });
  const answers = on(child, 'message');
  const answer = async () => (await Promise.race([answers.next(), exited])).value[0];
  await answer();
  const order = (message) => {
    child.send(message);
    return answer();
  };
  const end = () => {
    child.send({ isEnd: true });
    return exited;
  };
  return { name, only, phases, results: {}, order, end };
}

/**
 * Returns rows of `{payload, variant, medians, ratios, spreads}`. The ratios compare with the
 * variant `base`.
 */
export function rowsOf(found, payloads, base) {
  return payloads.flatMap((payload) => {
    const line = summary(found.get(base), payload);
    const measured = [...found].filter(([, rounds]) => rounds[0]?.[payload] !== undefined);
    return measured.map(([variant, rounds]) => {
      const own = summary(rounds, payload);
      const ratios = Object.fromEntries(
        Object.keys(own.medians).map((metric) => [
          metric,
          own.medians[metric] / line.medians[metric],
        ]),
      );
      return { payload, variant, medians: own.medians, ratios, spreads: own.spreads };
    });
  });
}

export const median = (numbers) =>
  [...numbers].sort((a, b) => a - b)[Math.floor(numbers.length / 2)];

/** The spread is the range from the smallest to the largest value, divided by the median. */
function summary(rounds, payload) {
  const medians = {};
  const spreads = {};
  for (const [metric, read] of Object.entries(METRICS)) {
    const numbers = rounds.map((round) => read(round[payload]));
    if (numbers.some((number) => number === undefined)) continue;
    medians[metric] = median(numbers);
    spreads[metric] = (Math.max(...numbers) - Math.min(...numbers)) / medians[metric];
  }
  return { medians, spreads };
}

export const short = (value) =>
  value >= 1_000 ? Math.round(value).toLocaleString('en') : value.toFixed(1);
