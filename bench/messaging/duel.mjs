// Measures two processes on loopback. This process sends requests, and a fork answers. With the
// option `isLocal`, this process also answers. The parent orders each slice of the measurement.
import { on, once } from 'node:events';
import { fork } from '../../harness/child-process.mjs';

/**
 * The CPU time that both sides must use before a measurement. V8 compiles code after it has run
 * often enough, so a second of wall time may be too little on a busy machine.
 */
const WARM_UP_SECONDS = 1;
/** The first phase of each payload gets a longer warm-up, because V8 compiles the most then. */
const FIRST_WARM_UP_SECONDS = 3;
const WARM_UP_STEP_MS = 200;
/** Messages sent without a pause, equal to the size of a typical queue. */
const BURST = { small: 256, bytes: 256, '1k': 256, '10k': 64, '64k': 16, '1m': 1 };
const LEAST_BURSTS = 8;
const MAX_SENDS = 1_000_000;
const SENDS_DEADLINE_MS = 15_000;

/** The number of objects that make the heap as large as that of a typical program. */
const OBJECTS = 80_000;
const heap = [];

const small = (i) => ({ id: i, name: 'user-name-000016', tags: ['alpha', 'bravo', 'charlie'] });

/** Four rows take 1 KiB as MessagePack. */
const ROWS_IN_KIB = 4;
const row = (i) => ({ ...small(i), text: `${i} `.padEnd(192, 'lorem ipsum ') });

/** Makes the value at its first use: unused payloads must not add to the heap. */
function constant(make) {
  let value;
  return () => {
    value ??= make();
    return value;
  };
}

const bytes = (kib) => constant(() => Buffer.alloc(kib * 1_024, 7));
const objects = (kib) =>
  constant(() => Array.from({ length: kib * ROWS_IN_KIB }, (_, i) => row(i)));

export const PAYLOADS = {
  small,
  /** As many bytes as the JSON of the small payload. */
  bytes: constant(() => Buffer.from(JSON.stringify(small(1_000)))),
  '1k': bytes(1),
  '10k': bytes(10),
  '64k': bytes(64),
  '1m': bytes(1_024),
  '1k-objects': objects(1),
  '64k-objects': objects(64),
  '1m-objects': objects(1_024),
};

const turn = () => new Promise((resolve) => setImmediate(resolve));
const nowUs = () => Number(process.hrtime.bigint()) / 1_000;

function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/**
 * `serve(options, hit)` resolves to the information for the client, and calls `hit` for every
 * received message. `connect(info, options)` resolves to
 * `{ask(payload), send(payload), pressure()}`. Only the phase `sends` uses `send` and `pressure`.
 *
 * V8 collects a small heap at a lower cost than that of an application, which favours
 * small libraries. With the option `isLoaded`, both processes therefore hold many objects.
 */
export async function duel({ serve, connect }) {
  const { role, options } = JSON.parse(process.argv[2] ?? '{}');
  for (let id = 0; options.isLoaded && id < OBJECTS; id += 1) heap.push({ id, name: `name ${id}` });
  if (role === 'server') return runServer(serve, options);
  return runClient(serve, connect, options);
}

/** Counts the received messages, and reports the time of the last expected message. */
class Arrivals {
  #hits = 0;
  #watched = null;

  hit() {
    this.#hits += 1;
    if (this.#watched !== null && this.#hits >= this.#watched.at) {
      this.#watched.reply({ hits: this.#hits, at: nowUs() });
      this.#watched = null;
    }
  }

  /** Replies immediately, or after `at` messages. */
  ask(at, reply) {
    if (at !== undefined && this.#hits < at) this.#watched = { at, reply };
    else reply({ hits: this.#hits, at: nowUs() });
  }
}

async function runServer(serve, options) {
  const arrivals = new Arrivals();
  const info = await serve(options, () => arrivals.hit());
  process.on('message', ({ number, at }) => {
    arrivals.ask(at, (found) => process.send({ number, cpu: cpuSeconds(), ...found }));
  });
  process.on('disconnect', () => process.exit());
  process.send({ info });
}

/** Starts the answering side in a process of its own. */
async function forked({ serverFlags = [], ...options }) {
  const server = fork(process.argv[1], [JSON.stringify({ role: 'server', options })], {
    execArgv: [...process.execArgv, ...serverFlags],
  });
  const [{ info }] = await once(server, 'message');
  const waiting = new Map();
  let calls = 0;
  server.on('message', (message) => {
    waiting.get(message.number)?.(message);
    waiting.delete(message.number);
  });
  const tell = (at) =>
    new Promise((resolve) => {
      calls += 1;
      waiting.set(calls, resolve);
      server.send({ number: calls, at });
    });
  const end = async () => {
    server.disconnect();
    await once(server, 'exit');
  };
  return { info, tell, end };
}

/** Starts the answering side in this process, whose CPU time then covers both sides. */
async function local(serve, options) {
  const arrivals = new Arrivals();
  const info = await serve(options, () => arrivals.hit());
  const tell = (at) =>
    new Promise((resolve) => arrivals.ask(at, (found) => resolve({ cpu: 0, ...found })));
  return { info, tell, end: async () => {} };
}

async function runClient(serve, connect, options) {
  const { info, tell, end } = options.isLocal ? await local(serve, options) : await forked(options);
  /** The number of received messages, and the processor time of both sides in seconds. */
  const usage = async () => {
    const { hits, cpu } = await tell();
    return { hits, cpu: cpu + cpuSeconds() };
  };
  const peer = await connect(info, options);

  const orders = on(process, 'message');
  process.send({});
  const warm = new Set();
  let measure;
  for await (const [order] of orders) {
    if (order.isEnd) break;
    if (order.phase !== undefined) {
      measure = measureOf(order, peer, tell, usage);
      const { firstWarmUpSeconds = FIRST_WARM_UP_SECONDS } = options;
      const isFirst = !warm.has(order.payload);
      warm.add(order.payload);
      await warmUp(
        () => measure(WARM_UP_STEP_MS),
        usage,
        isFirst ? firstWarmUpSeconds : WARM_UP_SECONDS,
      );
    }
    process.send(order.ms === undefined ? {} : await measure(order.ms));
  }
  await end();
  process.exit();
}

/** Returns a function that measures for about `ms`. */
function measureOf({ payload: name, phase }, peer, tell, usage) {
  const payload = PAYLOADS[name];
  const ask = checked(peer, name);
  if (phase === 'one') return (ms) => oneAtATime(ask, payload, ms, usage);
  if (phase !== 'sends') return (ms) => atOnce(ask, payload, Number(phase), ms, usage);
  // Not every library applies backpressure, so the number of sends is derived from the last
  // measured rate.
  const burst = BURST[name.split('-')[0]];
  let perMs = 0;
  return async (ms) => {
    const bursts = Math.round(Math.min(MAX_SENDS, perMs * ms) / burst);
    const count = burst * Math.max(bursts, LEAST_BURSTS);
    const slice = await sends(peer, payload, burst, count, tell, usage);
    perMs = count / slice.seconds / 1_000;
    return slice;
  };
}

async function warmUp(run, usage, seconds) {
  const { cpu } = await usage();
  do await run();
  while ((await usage()).cpu - cpu < seconds);
}

/**
 * Wraps `ask` so that it checks a sample of the answers, because a variant that skipped its work
 * would look fast.
 */
function checked(peer, name) {
  let asked = 0;
  return async (payload) => {
    const answer = await peer.ask(payload);
    asked += 1;
    if (asked % 1_024 !== 1) return;
    const isSame = name === 'small' ? answer?.id === payload.id : answer?.length === payload.length;
    if (!isSame) throw new Error(`a wrong answer: ${JSON.stringify(answer)}`);
  };
}

/** Checks the number of received messages, so the client cannot have made the answers itself. */
async function sliceOf(count, tookUs, before, usage) {
  const after = await usage();
  const served = after.hits - before.hits;
  if (served !== count) throw new Error(`${count} answers, but ${served} messages have come`);
  return { count, seconds: tookUs / 1e6, cpu: after.cpu - before.cpu };
}

async function oneAtATime(ask, payload, ms, usage) {
  const times = [];
  const before = await usage();
  const startedAt = nowUs();
  for (let i = 0; nowUs() < startedAt + ms * 1_000; i += 1) {
    const at = nowUs();
    await ask(payload(i));
    times.push(nowUs() - at);
  }
  return { times, ...(await sliceOf(times.length, nowUs() - startedAt, before, usage)) };
}

async function atOnce(ask, payload, inFlight, ms, usage) {
  let count = 0;
  const before = await usage();
  const startedAt = nowUs();
  const end = startedAt + ms * 1_000;
  const loop = async (first) => {
    for (let i = first; nowUs() < end; i += inFlight) {
      await ask(payload(i));
      count += 1;
    }
  };
  await Promise.all(Array.from({ length: inFlight }, (_, i) => loop(i)));
  return sliceOf(count, nowUs() - startedAt, before, usage);
}

async function sends(peer, payload, burst, count, tell, usage) {
  const before = await usage();
  const arrived = tell(before.hits + count);
  const startedAt = nowUs();
  for (let i = 0; i < count; i += 1) {
    peer.send(payload(i));
    if (i % burst !== burst - 1) continue;
    await peer.pressure();
    await turn();
  }
  const timeout = setTimeout(() => {
    throw new Error('not everything that was sent has arrived');
  }, SENDS_DEADLINE_MS);
  const { at } = await arrived;
  clearTimeout(timeout);
  return sliceOf(count, at - startedAt, before, usage);
}
