// Measures the cost of open streams of `chartmesh/web`, once with all streams on one entity, and
// once with each on its own entity. This process holds the streams, each as a different caller, and
// a new server process serves each case. In a round, each entity processes one event. The goal is
// that ten times the streams cost at most ten times as much.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { loadavg, tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { spawn } from '../../harness/child-process.mjs';
import { median, short } from '../support/rounds.mjs';
import { inTurns, nowMs } from './turns.mjs';

/** These rounds let the compiler of the new process settle, and do not count. */
const WARM_ROUNDS = 3;
const CASE_MS = 600_000;

/** By how much each figure may exceed the growth of the streams: the noise of its measurement. */
const NOISE = {
  'commit to client, p50 ms': 1.5,
  'commit to client, p99 ms': 1.5,
  'processor ms of a round': 1.5,
  'memory MB': 1.1,
  // Streams that open at the same moment share a read, so this count depends on timing.
  'reads to open': 1.1,
  'reads of a round': 1.1,
};

export async function compareStreams(most, rounds) {
  const fewest = Math.round(most / 10);
  const missed = [];
  for (const isShared of [true, false]) {
    const name = isShared ? 'on one entity' : 'on as many entities';
    const [few, many] = [
      await measure(fewest, isShared, rounds),
      await measure(most, isShared, rounds),
    ];
    const table = {};
    for (const [figure, noise] of Object.entries(NOISE)) {
      const growth = many[figure] === 0 ? 0 : many[figure] / few[figure];
      table[figure] = {
        [fewest]: short(few[figure]),
        [most]: short(many[figure]),
        growth: short(growth),
      };
      if (!(growth <= (most / fewest) * noise)) missed.push(`${figure} ${name}`);
    }
    console.log(`Streams ${name}, at a load of ${short(loadavg()[0])}:`);
    console.table(table);
  }
  for (const figure of missed) console.log(`MISSED: ${figure} grows faster than the streams`);
}

async function measure(count, isShared, rounds) {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-web-'));
  const script = fileURLToPath(new URL('server.mjs', import.meta.url));
  const server = spawn(process.execPath, ['--expose-gc', script, join(folder, 'db')], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    timeout: CASE_MS,
  });
  const exited = once(server, 'exit');
  const failure = exited.then(() => Promise.reject(new Error('the server has ended')));
  const streams = [];
  try {
    return await Promise.race([measureOn(server, streams, count, isShared, rounds), failure]);
  } finally {
    for (const stream of streams) stream.close();
    server.kill();
    await exited;
    rmSync(folder, { recursive: true });
  }
}

async function measureOn(server, streams, count, isShared, rounds) {
  const answer = async () => (await once(server, 'message'))[0][0];
  const call = (...command) => {
    server.send(command);
    return answer();
  };
  const port = await answer();
  const keys = Array.from({ length: isShared ? 1 : count }, (_, at) => `k${at}`);
  await call('create', keys);
  const [bytesBefore, before] = [await call('bytes'), await call('usage')];
  await inTurns(Array.from({ length: count }), (_, at) => {
    streams[at] = openStream(port, `user-${at}`, keys[at % keys.length]);
    return streams[at].arrivalOf(0);
  });
  const [opened, bytes] = [await call('usage'), await call('bytes')];

  const all = [];
  for (let round = 1; round <= WARM_ROUNDS + rounds; round += 1) {
    const began = await call('usage');
    const arriving = Promise.all(streams.map((stream) => stream.arrivalOf(round)));
    const [arrivals, commits] = await Promise.all([arriving, call('step', keys)]);
    const ended = await call('usage');
    const times = arrivals.map((ms, at) => ms - commits[at % keys.length]).sort((a, b) => a - b);
    all.push({
      p50: times[count >> 1],
      p99: times[Math.floor(count * 0.99)],
      cpuMs: ended.cpuMs - began.cpuMs,
      reads: ended.reads - began.reads,
    });
  }
  const middle = (name) => median(all.slice(WARM_ROUNDS).map((round) => round[name]));
  return {
    'commit to client, p50 ms': middle('p50'),
    'commit to client, p99 ms': middle('p99'),
    'processor ms of a round': middle('cpuMs'),
    'memory MB': (bytes - bytesBefore) / 1e6,
    'reads to open': opened.reads - before.reads,
    'reads of a round': middle('reads'),
  };
}

/**
 * Opens a stream with a plain HTTP request, because the CPU time of 10,000 full clients would hide
 * that of the server.
 */
function openStream(port, user, key) {
  const headers = { user, 'content-type': 'application/json' };
  const target = { host: '127.0.0.1', port, path: '/watch' };
  const outgoing = request({ ...target, method: 'POST', headers, agent: false });
  let awaited;
  let rest = '';
  const take = (text) => {
    const lines = (rest + text).split('\n\n');
    rest = lines.pop();
    for (const line of lines) {
      const { state } = JSON.parse(line.slice('data:'.length));
      if (state?.context?.count === awaited.count) awaited.resolve(nowMs());
    }
  };
  const fail = (error) => awaited.reject(error);
  outgoing.on('error', fail).on('response', (response) => {
    if (response.statusCode !== 200) fail(new Error(`a stream got ${response.statusCode}`));
    response.setEncoding('utf8').on('data', take).on('error', fail);
  });
  outgoing.end(JSON.stringify({ entities: [{ kind: 'counters', key }] }));
  return {
    /** Resolves with the time at which the stream shows this count. */
    arrivalOf: (count) =>
      new Promise((resolve, reject) => {
        awaited = { count, resolve, reject };
      }),
    close: () => outgoing.destroy(),
  };
}
