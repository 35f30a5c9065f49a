// `npm run demo`: three processes form a cluster, an order is paid, its node is killed, and the
// order ships. That node then returns, and another one leaves. With `npm run demo -- --stay`, all
// processes keep running, and a fourth node may join. `npm run demo -- --durable` shows a payment
// that is under way when its service is killed. `--transitions` also prints each transition of the
// nodes' charts.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePort } from '../harness/free-port.mjs';
import { flag, readOptions } from '../harness/options.mjs';
import { showDurable } from './demo/durable.mjs';
import {
  chapterLine,
  failureLine,
  MOVE_HEADER,
  moveLine,
  peerLine,
  resultLine,
} from './demo/lines.mjs';
import { servePage } from './demo/page.mjs';
import { SECRET } from './demo/secret.mjs';
import { PACKING_MS } from './demo/shipping.mjs';
import { clockMs, downAt, meshedAtMs, Stage } from './demo/stage.mjs';

/** A pause between chapters for the reader. */
const READING_MS = 1_000;
/** Time until all state changes of a result have been printed. */
const SETTLING_MS = 100;
/** For a step of the order, also on a busy machine. */
const ORDER_MS = 20_000;

const options = readOptions({ stay: flag, durable: flag, transitions: flag });
const openedAtMs = clockMs();
const sinceOpened = (atMs = clockMs()) => atMs - openedAtMs;
const chapter = (text) => console.log(chapterLine(sinceOpened(), text));

/** The last move to each state, of any chart. */
const reached = new Map();
const onMove = (node, { chart, from, to, atMs }) => {
  reached.set(to, { node, chart, atMs });
  if (options.transitions)
    console.log(moveLine({ atMs: sinceOpened(atMs), node, chart, from, to }));
};
/** With `--stay` the user starts and kills nodes, so the story is what the nodes report. */
const onPeer = (node, report) => {
  if (options.stay) console.log(peerLine({ ...report, atMs: sinceOpened(report.atMs), node }));
};
const nodeArgs = options.stay || options.durable ? [] : ['--store', newStore()];
const stage = new Stage({ onMove, onPeer }, nodeArgs);
let isInterrupted = false;
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, interrupted);

try {
  if (options.durable) await showDurable(sinceOpened);
  else await (options.stay ? stay() : show());
} catch (error) {
  if (!isInterrupted) {
    console.error(failureLine(error.message));
    process.exitCode = 1;
    await stage.end();
  }
}

async function show() {
  announce('a cluster forms, an order is paid, its node is killed, and the order ships.');
  const { a, b, c, meetingMs } = await meet();
  await pause(READING_MS);

  chapter(`an order on b is paid, and has to ship ${PACKING_MS / 1_000} s later`);
  b.child.send('pay');
  const paid = await stage.until('the order is paid', () => reached.get('paid'), ORDER_MS);
  await result(`${paid.chart} is paid, and SQLite has its state and its deadline`, paid.atMs);

  chapter('b is killed (SIGKILL): no goodbye, only its sockets close');
  const uid = a.peers.get('b').uid;
  const killedAtMs = clockMs();
  b.child.kill('SIGKILL');
  const lost = await stage.until('a and c notice that b is gone', () => downAt([a, c], 'b'));
  const noticedMs = Math.max(0, lost.atMs - killedAtMs);
  await result(`a and c report b down (${lost.reason}) after ${whole(noticedMs)}`, lost.atMs);
  const shipped = await stage.until('the order ships', () => reached.get('shipped'), ORDER_MS);
  const packingS = ((shipped.atMs - paid.atMs) / 1_000).toFixed(1);
  await result(`${shipped.node} has shipped ${shipped.chart}, ${packingS} s after its payment`);
  await pause(READING_MS);

  chapter('b is started again: a new process with the same name and port');
  const { port } = new URL(`tcp://${b.id}`);
  const newB = await stage.start('b', port, []);
  const backAtMs = await stage.until('b is up everywhere', () => meshedAtMs([a, newB, c]));
  const backMs = backAtMs - newB.startedAtMs;
  const newUid = a.peers.get('b').uid;
  if (newUid === uid) throw new Error('b came back with the same uid');
  await result(
    `b is up everywhere ${whole(backMs)} after its process began; ` +
      `uid ${uid.slice(0, 8)} became ${newUid.slice(0, 8)}`,
    backAtMs,
  );
  await pause(READING_MS);

  chapter('c leaves: it says goodbye, and its process ends by itself');
  const leftAtMs = clockMs();
  c.child.send('stop');
  const left = await stage.until('a and b hear the goodbye of c', () => downAt([a, newB], 'c'));
  await stage.until('the process of c ends', () => c.exitCode !== undefined);
  if (c.exitCode !== 0) throw new Error(`c ended with ${c.exitCode} instead of 0`);
  const heardMs = left.atMs - leftAtMs;
  await result(
    `a and b report c down (${left.reason}) after ${whole(heardMs)}; c exited with code 0`,
  );
  await pause(READING_MS);

  chapter('a and b stop');
  await stage.end();
  console.log(
    `\nShown in ${(sinceOpened() / 1_000).toFixed(1)} s: mesh complete ${whole(meetingMs)} after the last process began,\n` +
      `a killed node noticed in ${whole(noticedMs)}, back in ${whole(backMs)}, ` +
      `a goodbye heard in ${whole(heardMs)}.`,
  );
}

async function stay() {
  announce('three processes find each other and stay until Ctrl+C.');
  const { a, b, c } = await meet();
  const players = [a, b, c];
  a.child.send('take orders');
  const page = await servePage(a.id);
  const path = (name) => relative('', fileURLToPath(new URL(name, import.meta.url)));
  const pids = players.map(({ name, child }) => `${name} is process ${child.pid}`).join(', ');
  console.log(
    `\nThe nodes run orders of a shop. ${page}\n\n` +
      `Join with a fourth node from another terminal:\n\n` +
      `  node ${path('demo/node.mjs')} --name d --seed ${a.id}\n\n` +
      `Ask the cluster from a terminal:\n\n` +
      `  CHARTMESH_SECRET='${SECRET}' node ${path('../dist/cli/main.js')} ls --seed ${a.id}\n\n` +
      `Or see what the others say when one dies: ${pids}\n` +
      '(kill -9 ends it, kill -STOP freezes it, kill -CONT wakes it). Ctrl+C ends all.\n',
  );
  for (const { name, child } of players) {
    child.on('exit', (code, signal) => {
      if (!isInterrupted) chapter(`the process of ${name} has ended (${signal ?? `code ${code}`})`);
    });
  }
}

/** Starts three processes. They find each other through the store, or by one seed each. */
async function meet() {
  const ports = await Promise.all([freePort(), freePort(), freePort()]);
  const seedsFor = ({ id }) => (options.stay ? [id] : []);
  chapter(
    options.stay
      ? 'a starts alone, b has the seed a, and c has the seed b'
      : 'a, b and c start with the same SQLite file, and find each other through it',
  );
  const a = await stage.start('a', ports[0], []);
  const b = await stage.start('b', ports[1], seedsFor(a));
  const c = await stage.start('c', ports[2], seedsFor(b));
  const atMs = await stage.until('all three see each other', () => meshedAtMs([a, b, c]));
  const meetingMs = atMs - c.startedAtMs;
  await result(`all three see each other, ${whole(meetingMs)} after the process of c began`, atMs);
  return { a, b, c, meetingMs };
}

/** A file that is removed when the demo ends. */
function newStore() {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-demo-'));
  process.on('exit', () => rmSync(folder, { recursive: true, force: true }));
  return join(folder, 'orders.db');
}

function announce(plan) {
  console.log(`chartmesh demo: ${plan}`);
  console.log(
    options.transitions
      ? `\n${MOVE_HEADER}`
      : 'To see each transition of the statecharts: npm run demo -- --transitions',
  );
}

async function result(text, atMs) {
  await pause(SETTLING_MS);
  console.log(resultLine(sinceOpened(atMs), text));
}

async function interrupted(signal) {
  if (isInterrupted) return;
  isInterrupted = true;
  await stage.end();
  // The usual exit code of a program ended by a signal. With `--stay`, a signal is the normal end.
  process.exit(options.stay ? 0 : 128 + (signal === 'SIGINT' ? 2 : signal === 'SIGTERM' ? 15 : 1));
}

function whole(ms) {
  return `${Math.round(ms)} ms`;
}
