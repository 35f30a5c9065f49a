// Keeps a node busy on each kind of link, while its links are renewed and its secret changes:
//   node campaigns/busy/run.mjs [--links plain,encrypted,tls,store] [--seconds 40] [--rows 2500]
//     [--mixed] [--record]
//
// Each kind of link gets a cluster of its own. Its worker blocks for 5 ms on each message. Its
// flooder sends and publishes as fast as `busy$` allows, and its callers send in bursts. All senders
// also make asks, and calls that fail with an error that quotes their rows.
//
// `--mixed` adds a caller of the last release.
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { fork } from '../../harness/child-process.mjs';
import { freePort } from '../../harness/free-port.mjs';
import { atLeast, exactly, unjudged } from '../../harness/goals.mjs';
import { flag, readOptions, text, whole } from '../../harness/options.mjs';
import { PostgresServer } from '../../harness/postgres-server.mjs';
import { buildRelease, LAST_RELEASE, releaseFolder } from '../../harness/release.mjs';
import { report } from '../../harness/report.mjs';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const NODE = fileURLToPath(new URL('node.mjs', import.meta.url));
const OLD = 'the secret of the past years';
const NEW = 'the secret of the years to come';
const LINKS = {
  plain: {},
  encrypted: { clusterSecret: OLD },
  tls: { clusterSecret: OLD, tls: true },
  store: { clusterSecret: OLD, links: 'store' },
};
const WORK_MS = 5;
/** A node counts as down after 6 s instead of 15 s, so that a short run shows a long pause. */
const HEARTBEAT_MS = 2_000;
/** The longest wait for an answer of a node, or for a condition. */
const PATIENCE_MS = 60_000;
const POLL_MS = 250;

const listOf = (fallback, names) =>
  text(fallback, `a list with commas, of ${names.join(', ')}`, (given) =>
    given.split(',').every((name) => names.includes(name)),
  );
const values = readOptions({
  links: listOf(Object.keys(LINKS).join(), Object.keys(LINKS)),
  seconds: whole(40, { min: 30, max: 300 }),
  rows: whole(2_500, { min: 1, max: 5_000 }),
  mixed: flag,
  record: flag,
});
const loadMs = values.seconds * 1_000;
const kinds = [...new Set(values.links.split(','))];
if (values.mixed) buildRelease(LAST_RELEASE);
const callerBuilds = values.mixed ? [ROOT, releaseFolder(LAST_RELEASE)] : [ROOT];

const children = [];
const postgres = kinds.includes('store') ? await PostgresServer.start() : null;
try {
  const results = await Promise.all(kinds.map(play));
  report({
    name: 'busy',
    title: 'A busy node stays up, and loses nothing',
    seeds: null,
    rows: results.flatMap(({ rows }) => rows),
    notes: results.flatMap(({ notes }) => notes),
  });
} finally {
  for (const child of children) child.kill('SIGKILL');
  await postgres?.stop();
}

async function play(kind) {
  const hasSecret = kind !== 'plain';
  // The flooder's id is smaller than the worker's, and the callers' ids are larger. So the worker
  // accepts one renewal, and dials the others.
  const worker = await start(kind, 'slow', ROOT, []);
  const flooder = await start(kind, 'flooder', ROOT, [worker.id]);
  const callers = [];
  for (const [index, folder] of callerBuilds.entries()) {
    callers.push(await start(kind, `visitor${index}`, folder, [worker.id]));
  }
  const senders = [flooder, ...callers];
  const nodes = [worker, ...senders];
  const all = (command, ...args) => Promise.all(nodes.map((node) => node.ask(command, ...args)));
  await until(async () => (await all('peers')).every((count) => count === senders.length));

  await worker.ask('serve');
  for (const sender of senders) await sender.ask('prepare', worker.id, values.rows);
  await worker.ask('work', WORK_MS);
  for (const caller of callers) await caller.ask('begin', 'call');
  await flooder.ask('begin', 'flood');
  const loaded = wait(loadMs);
  const onOldSecret = async () => sum(await all('linksOnOldSecret'));
  if (hasSecret) {
    await wait(loadMs / 4);
    await all('setSecrets', [OLD, NEW]);
    await all('setSecrets', [NEW, OLD]);
    await until(async () => (await onOldSecret()) === 0);
  }
  await loaded;
  const leftOnOldSecret = hasSecret ? await onOldSecret() : 0;

  // At its slow pace, the worker would need minutes for the rest.
  await Promise.all([worker.ask('work', 0), ...senders.map((node) => node.ask('end'))]);
  const lostOf = (tallies) => lostMessages(nodes, tallies);
  await until(async () => {
    const tallies = await all('tally');
    const isDone = lostOf(tallies) === 0 && tallies.every(({ openCalls }) => openCalls === 0);
    return isDone || tallies.some(({ downs }) => downs.length > 0);
  });
  const tallies = await all('tally');
  const each = (field) => tallies.flatMap((tally) => tally[field]);
  const messages = sum(each('sent').flatMap(Object.values));
  const secretRows = [
    exactly(`${kind}: links on the old secret`, 0, leftOnOldSecret),
    atLeast(`${kind}: replaced links of the worker`, senders.length, tallies[0].replacedLinks),
  ];
  return {
    rows: [
      exactly(`${kind}: nodeDown`, 0, each('downs').length),
      exactly(`${kind}: lost messages`, 0, lostOf(tallies)),
      exactly(`${kind}: messages doubled or out of order`, 0, sum(each('outOfOrder'))),
      exactly(`${kind}: calls with a wrong outcome`, 0, each('wrongCalls').length),
      exactly(`${kind}: calls without an answer`, 0, sum(each('openCalls'))),
      ...(hasSecret ? secretRows : []),
      unjudged(`${kind}: longest pause of the worker`, tallies[0].pauseMs, 'ms'),
    ],
    notes: [
      `${messages.toLocaleString('en')} messages and ${sum(each('calls'))} calls`,
      ...each('downs').slice(0, 6),
      ...each('wrongCalls').slice(0, 3),
      ...new Set(each('warnings')),
    ].map((note) => `${kind}: ${note}`),
  };
}

/** The worker must get every message, and each caller that has topics those of the topic. */
function lostMessages(nodes, tallies) {
  const sent = tallies.flatMap((tally) => Object.entries(tally.sent));
  const missing = nodes.flatMap(({ name }, index) => {
    const isFor = ([stream]) =>
      name === 'slow' || (name !== 'flooder' && stream.startsWith('topic'));
    const { received } = tallies[index];
    return sent.filter(isFor).map(([stream, count]) => Math.abs(count - (received[stream] ?? 0)));
  });
  return sum(missing);
}

async function start(kind, name, folder, seeds) {
  // The nodes log each failed call.
  const child = fork(NODE, [folder], { stdio: 'ignore' });
  children.push(child);
  const waiting = new Map();
  let count = 0;
  child.on('message', ({ number, ...reply }) => waiting.get(number)?.(reply));
  const ask = (command, ...args) =>
    new Promise((resolve, reject) => {
      const number = ++count;
      const settle = ({ value, error }) => {
        clearTimeout(timer);
        waiting.delete(number);
        if (error) reject(new Error(`${kind}: ${command} failed on ${name}: ${error}`));
        else resolve(value);
      };
      const timer = setTimeout(settle, 2 * PATIENCE_MS, { error: 'no answer' }).unref();
      waiting.set(number, settle);
      child.send({ number, command, args }, (error) => error && settle({ error }));
    });
  child.on('exit', (code, signal) => {
    for (const settle of waiting.values()) settle({ error: `it ended with ${signal ?? code}` });
  });
  const config = {
    ...LINKS[kind],
    nodeName: name,
    host: '127.0.0.1',
    port: await freePort(),
    heartbeatIntervalMs: HEARTBEAT_MS,
    limits: { rekeyIntervalMs: loadMs / 2, secretGraceMs: loadMs / 2 },
    ...(kind === 'store' ? {} : { seeds }),
  };
  return { name, ask, ...(await ask('start', config, kind === 'store' && postgres.options)) };
}

/** Gives up without an error, because the rows of the report then show what is missing. */
async function until(holds) {
  const endAt = performance.now() + PATIENCE_MS;
  while (!(await holds()) && performance.now() < endAt) await wait(POLL_MS);
}

function sum(numbers) {
  return numbers.reduce((total, number) => total + number, 0);
}
