// The paths through a node whose round trips are counted.
import { EventEmitter, once } from 'node:events';
import pg from 'pg';
import { assign, sendTo, setup } from 'xstate';
import { defineKind, entities, postgresStore } from '../../dist/durable/index.js';
import { entity, sequence, step } from '../../dist/machine.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';

const ADD = { type: 'add' };
const WAIT_MS = 60_000;

const signals = new EventEmitter();
const signalled = (name) => once(signals, name, { signal: AbortSignal.timeout(WAIT_MS) });

const counter = setup({ actions: { signal: () => signals.emit('effect') } }).createMachine({
  context: { n: 0 },
  on: {
    add: { actions: assign({ n: ({ context }) => context.n + 1 }) },
    signal: { actions: 'signal' },
    pass: { actions: sendTo(({ event }) => entity('counters', event.to), { type: 'signal' }) },
  },
});

const stage = (target) => ({ invoke: { src: 'work', onDone: target } });
const workflow = setup({ actors: { work: step(async () => 1) } }).createMachine({
  initial: 'a',
  states: { a: stage('b'), b: stage('c'), c: stage('done'), done: { type: 'final' } },
});

/** Starts a node behind the proxy. `run.mjs` describes the paths that it returns. */
export async function startChartmesh(proxy) {
  const pool = new pg.Pool(proxy.options);
  await pool.query('create table invoices (key text)');
  const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
  await cluster.start({ store: postgresStore(pool), host: '127.0.0.1', port: 0 });
  const serve = async (name, options) => {
    const served = entities(cluster, defineKind({ name, machine: counter, ...options }));
    await served.started;
    return served;
  };
  const counters = await serve('counters');
  const sleepers = await serve('sleepers', { idleMs: 1 });
  const orders = await serve('orders', { machine: workflow, history: { keepMs: 60_000 } });
  const parts = ['a', 'b', 'c'].reduce((all, name) => all.step(name, () => 1), sequence());
  const jobs = await serve('jobs', { machine: parts.done(), history: { keepMs: 60_000 } });
  const fed = await serve('fed', { feeds: ['invoices'] });
  const paths = [
    ...callPaths(counters, sleepers, orders),
    {
      name: 'sequence of three steps',
      goal: 5,
      run: async (key) => (await jobs.create(key)).result(),
    },
    ...messagePaths(counters, proxy),
    ...feedPaths(fed, proxy),
  ];
  return { paths, stop: () => cluster.stop().then(() => pool.end()) };
}

function callPaths(counters, sleepers, orders) {
  const prepare = (key) => counters.create(key);
  return [
    { name: 'create', goal: 2, run: (key) => counters.create(key) },
    { name: 'ask, entity loaded', goal: 1, prepare, run: (ref) => ref.ask(ADD) },
    { name: 'ask with once', goal: 2, prepare, run: (ref) => ref.ask(ADD, { once: 'a' }) },
    {
      name: 'ask, entity asleep',
      goal: 2,
      prepare: (key) => sleepers.create(key),
      run: (ref) => ref.ask(ADD),
    },
    {
      name: 'workflow of three steps',
      goal: 5,
      run: async (key) => (await orders.create(key)).result(),
    },
  ];
}

function messagePaths(counters, proxy) {
  const some = (length) => (key) =>
    Promise.all(Array.from({ length }, (_, n) => counters.create(`${key}-${n}`)));
  const postToAll = (refs) => Promise.all(refs.map((ref) => ref.post(ADD)));
  return [
    {
      name: 'post, until its effect',
      goal: 3,
      prepare: some(1),
      run: ([ref]) => Promise.all([signalled('effect'), ref.post({ type: 'signal' })]),
    },
    {
      name: 'ask, until the effect of its message',
      goal: 3,
      prepare: some(2),
      run: ([ref, { key }]) =>
        Promise.all([signalled('effect'), ref.ask({ type: 'pass', to: key })]),
    },
    { name: 'posts to 30 entities at once', goal: 2, prepare: some(30), run: postToAll },
    {
      name: 'ask behind those posts',
      goal: 2,
      prepare: some(31),
      run: async ([ref, ...others]) => {
        const posted = postToAll(others);
        await new Promise(setImmediate);
        await ref.ask(ADD);
        const { depth } = proxy.tally;
        await posted;
        return { depth };
      },
    },
  ];
}

/** The count ends with the commit, which is one round trip after the handler's last statement. */
function feedPaths(fed, proxy) {
  let feed;
  let awaited = 0;
  const insert = async (entries, tx) => {
    await tx.query('insert into invoices select unnest($1::text[])', [
      entries.map(({ key }) => key),
    ]);
    awaited -= entries.length;
    if (awaited === 0) signals.emit('inserted', { depth: proxy.tally.depth + 1 });
  };
  const inserted = async (count) => {
    awaited = count;
    const [result] = await signalled('inserted');
    return result;
  };
  const consumeEach = () => fed.feed('invoices', (entry, tx) => insert([entry], tx));
  const consumeBatches = () => fed.feed('invoices', insert, { batch: 500 });
  const backlog = (consume) => ({
    prepare: async (key) => {
      await feed?.stop();
      const ref = await fed.create(key);
      await Promise.all(Array.from({ length: 19 }, () => ref.ask(ADD)));
    },
    run: () => {
      feed = consume();
      return inserted(20);
    },
  });
  return [
    {
      name: 'ask, until its feed entry commits',
      goal: 8,
      prepare: async (key) => {
        feed ??= consumeEach();
        return (await Promise.all([inserted(1), fed.create(key)]))[1];
      },
      run: async (ref) => (await Promise.all([inserted(1), ref.ask(ADD)]))[0],
    },
    { name: '20 waiting feed entries', ...backlog(consumeEach) },
    { name: '20 waiting feed entries, with batch', goal: 8, ...backlog(consumeBatches) },
  ];
}
