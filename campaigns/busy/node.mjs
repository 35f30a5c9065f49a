// One node of the campaign of busy nodes. Its argument is the folder of the build that it runs.
import { join } from 'node:path';
import { setImmediate, setTimeout as wait } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import pg from 'pg';

const load = (file) => import(pathToFileURL(join(process.argv[2], 'dist', file)).href);
const cluster = (await load('index.js')).createCluster();
const { actors } = cluster;

const PADDING = 'x'.repeat(1_000);
/** A call may wait behind the whole backlog. */
const PATIENT = { timeoutMs: 600_000 };
/** A caller sends this many messages before it waits for an answer. */
const BURST = 200;
/** The flooder makes an ask after each burst, and a failing call after this many bursts. */
const BURSTS_PER_FAILURE = 25;
/** A wait on a crowded host ends late. The next waits make up for this much. */
const MAX_MAKE_UP_MS = 50;

const tally = {
  /** The number of messages of each stream: a kind of message from one node. */
  sent: {},
  received: {},
  outOfOrder: 0,
  calls: 0,
  openCalls: 0,
  wrongCalls: [],
  downs: [],
  replacedLinks: 0,
  pauseMs: 0,
  warnings: [],
};
const busyNodes = new Set();
const blocker = new Int32Array(new SharedArrayBuffer(4));
let name = '';
let workMs = 0;
let workedUntil = 0;
/** The actors of the worker, and the input of a failing call. */
let worker;
let rows = [];
let isLoading = false;

const causes = new Map();
cluster.onNodeDown((id) => {
  tally.downs.push(`${name} reported ${id} as down, after its link ended as ${causes.get(id)}`);
  // Nothing paces a sender whose peer is down.
  isLoading = false;
});
cluster.events$.subscribe((event) => {
  if (event.type === 'session.closed' && event.cause === 'replaced') tally.replacedLinks += 1;
  if (event.type === 'session.closed') causes.set(event.nodeId, event.cause);
  if (event.type === 'timer.late') tally.pauseMs = Math.max(tally.pauseMs, event.lagMs);
  if (event.type === 'warning') tally.warnings.push(`${name} warned with ${event.code}`);
});
actors.busy$.subscribe(({ nodeId, busy }) =>
  busy ? busyNodes.add(nodeId) : busyNodes.delete(nodeId),
);

function next(kind) {
  const stream = `${kind} of ${name}`;
  tally.sent[stream] = (tally.sent[stream] ?? 0) + 1;
  return { stream, number: tally.sent[stream], padding: PADDING };
}

const lastNumbers = new Map();

function receive({ stream, number }) {
  if (number <= (lastNumbers.get(stream) ?? 0)) tally.outOfOrder += 1;
  lastNumbers.set(stream, number);
  tally.received[stream] = (tally.received[stream] ?? 0) + 1;
  if (workMs > 0) work();
  return number;
}

/** Blocks the event loop as synchronous work does, but leaves the cores to the other nodes. */
function work() {
  const now = performance.now();
  workedUntil = Math.max(workedUntil, now - MAX_MAKE_UP_MS) + workMs;
  if (workedUntil > now) Atomics.wait(blocker, 0, 0, workedUntil - now);
}

/** Fails as a query builder does, with an error that quotes all parameters. */
function insert(users) {
  const parameters = users.flatMap(({ name, email }) => [name, email]);
  throw new Error(`Failed query: insert into "users"\nparams: ${parameters}`);
}

/** Resolves once the call has ended, and notes any outcome other than the expected one. */
async function check(what, call, isExpected) {
  tally.calls += 1;
  tally.openCalls += 1;
  const outcome = await call.catch((error) => error);
  tally.openCalls -= 1;
  if (!isExpected(outcome))
    tally.wrongCalls.push(`${what} of ${name}: ${String(outcome).slice(0, 160)}`);
}

function ask() {
  const message = next('asks');
  return check('an ask', worker.ask(message, PATIENT), (reply) => reply === message.number);
}

async function fail() {
  const call = actors.service('users').ask('insert', rows, PATIENT);
  await check('a failing call', call, (error) =>
    /Failed query/.test(`${error} ${error?.cause?.message}`),
  );
}

const LOADS = {
  /** Sends as fast as `busy$` allows, which keeps the queue and the socket's buffers full. */
  async flood() {
    for (let burst = 0; isLoading; burst += 1) {
      for (let count = 0; count < BURST; count += 2) {
        worker.send(next('sends'));
        cluster.topic('rows').publish(next('topic'));
      }
      void ask();
      if (burst % BURSTS_PER_FAILURE === 0) void fail();
      await setImmediate();
      while (isLoading && busyNodes.size > 0) await wait(10);
    }
  },
  /** Waits for each burst. */
  async call() {
    while (isLoading && tally.wrongCalls.length === 0) {
      for (let count = 0; count < BURST; count += 1) worker.send(next('sends'));
      await Promise.all([ask(), fail()]);
    }
  },
};

const commands = {
  async start(config, postgres) {
    name = config.nodeName;
    const store = postgres && (await load('durable/index.js')).postgresStore(new pg.Pool(postgres));
    await cluster.start({ ...config, ...(store && { store }) });
    if (name !== 'flooder') cluster.topic('rows').messages$.subscribe(receive);
    return { id: cluster.getLocalNodeId() };
  },
  async serve() {
    actors.behaviors.register('worker', receive);
    await actors.serve('users', { insert });
  },
  peers: () => cluster.getConnectedNodeCount(),
  work(ms) {
    workMs = ms;
  },
  async prepare(on, length) {
    worker = await actors.spawn('worker', { on, ...PATIENT });
    rows = Array.from({ length }, (_, n) => ({ name: `User ${n}`, email: `user${n}@example.com` }));
  },
  begin(kind) {
    isLoading = true;
    void LOADS[kind]();
  },
  end() {
    isLoading = false;
  },
  setSecrets: (secrets) => cluster.setSecrets(secrets),
  linksOnOldSecret: () => cluster.getSecretUse()[1]?.sessions ?? 0,
  tally: () => tally,
};

process.on('message', async ({ number, command, args }) => {
  try {
    process.send({ number, value: await commands[command](...args) });
  } catch (error) {
    process.send({ number, error: String(error?.stack ?? error) });
  }
});
