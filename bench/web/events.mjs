// One server's CPU time and socket bytes for each move in a game. The servers of a load run side by
// side, and take turns in rounds. This process plays all clients, and ends each frame of 50 ms
// itself, so that the number of updates does not depend on the speed of the machine.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { fileURLToPath } from 'node:url';
import { spawn } from '../../harness/child-process.mjs';
import { Packages } from '../../harness/packages.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { ofRelease } from '../support/release.mjs';
import { median, short } from '../support/rounds.mjs';
import { joinColyseus, joinWeb } from './game-clients.mjs';
import { inTurns, until } from './turns.mjs';

const COLYSEUS = [
  '@colyseus/core@0.18.17',
  '@colyseus/schema@5.0.34',
  '@colyseus/sdk@0.18.4',
  '@colyseus/ws-transport@0.18.4',
  'express@5.3.0',
];
/** The first `warm` rounds do not count, since the compiler's threads still take CPU time. */
const TABLES = { rooms: 50, seats: 8, senders: 8, frames: 4, warm: 8, maxBytes: 1_000 };
const AUDIENCE = { rooms: 1, seats: 500, senders: 1, frames: 10, warm: 4, maxBytes: 60_000 };
/**
 * A round covers one whole cycle of a stream that tries to send patches, and then falls back to
 * sending whole views.
 */
const SCORES = { rooms: 1, senders: 1, frames: 34, warm: 2 };
/** `beside` names the other servers of a load, each with the goal for the ratio of CPU times. */
export const LOADS = {
  rooms: {
    name: '50 rooms of eight, small state',
    ...TABLES,
    items: 0,
    beside: { release: 1.1, Colyseus: 4, 'whole views': null },
  },
  'large-rooms': {
    name: '50 rooms of eight, 20 kB',
    ...TABLES,
    items: 200,
    beside: { release: 1.1, Colyseus: null, 'whole views': null },
  },
  viewers: {
    name: '500 viewers, small state',
    ...AUDIENCE,
    items: 0,
    beside: { release: 1.1, Colyseus: 4, 'whole views': null },
  },
  'large-viewers': {
    name: '500 viewers, 20 kB',
    ...AUDIENCE,
    items: 200,
    beside: { release: 1.1, Colyseus: null, 'whole views': 0.4 },
  },
  'shared-viewers': {
    name: '500 viewers, 20 kB in `shared`',
    ...AUDIENCE,
    items: 200,
    isShared: true,
    beside: { release: 1.1, Colyseus: null },
  },
  'huge-rooms': {
    name: '10 rooms of eight, 200 kB',
    ...TABLES,
    rooms: 10,
    items: 2_000,
    beside: { release: 1.1, Colyseus: null },
  },
  'shared-rooms': {
    name: '10 rooms of eight, 200 kB in `shared`',
    ...TABLES,
    rooms: 10,
    items: 2_000,
    isShared: true,
    beside: { release: 1.1, Colyseus: null },
  },
  drawing: {
    name: 'two drawings with eight viewers, 10,000 points in `shared`',
    rooms: 2,
    seats: 8,
    senders: 1,
    frames: 10,
    warm: 10,
    items: 10_000,
    change: 'points',
    isShared: true,
    beside: { release: 1.1, Colyseus: null },
  },
  churn: {
    name: '10 rooms with one viewer, in which all 200 rows change',
    ...SCORES,
    rooms: 10,
    seats: 1,
    items: 200,
    change: 'all',
    beside: { release: 1.1, Colyseus: null },
  },
  personal: {
    name: '20 personal views in which all 200 rows change',
    ...SCORES,
    seats: 20,
    rows: 200,
    isPersonal: true,
    beside: { release: 1.1, '0.7.0': 1 },
  },
  shared: {
    name: '150 equal views in which all 50 rows change',
    ...SCORES,
    seats: 150,
    rows: 50,
    isPersonal: false,
    beside: { release: 1.1 },
  },
};
export const OTHERS = ['release', 'Colyseus', 'whole views'];
const TODAY = {
  name: 'today',
  join: joinWeb,
  changes: true,
  parts: new URL('../../dist/parts.js', import.meta.url).href,
};
const LOAD_MS = 1_800_000;

/** Measures the named loads, beside those of their other servers that are in `others`. */
export async function compareEvents(rounds, loads, others) {
  const ways = new Map();
  const goals = [];
  for (const load of loads.map((id) => LOADS[id])) {
    const names = Object.keys(load.beside).filter((name) => others.includes(name));
    for (const name of names) if (!ways.has(name)) ways.set(name, waysOf(name));
    const all = await measure(load, [TODAY, ...names.flatMap((name) => ways.get(name))], rounds);
    const table = {};
    for (const [name, found] of Object.entries(all)) {
      const middle = (figure) => [figure, Math.round(median(found.map((each) => each[figure])))];
      const ratios = found.map(({ cpuUs }, round) => all.today[round].cpuUs / cpuUs);
      const ratio = {
        measured: median(ratios),
        from: Math.min(...ratios),
        to: Math.max(...ratios),
      };
      table[name] = Object.fromEntries(Object.keys(found[0]).map(middle));
      table[name]["today's CPU time beside it"] = short(ratio.measured);
      const atMost = load.beside[name];
      if (!atMost) continue;
      const bound = { atMost, ofRelease: name === 'release' };
      goals.push(judged(`CPU time beside ${name}, ${load.name}`, ratio, bound));
    }
    console.log(`For each event with ${load.name}, at a load of ${short(loadavg()[0])}:`);
    console.table(table);
    if (!load.maxBytes) continue;
    const bound = { atMost: load.maxBytes, isCount: true };
    goals.push(judged(`bytes, ${load.name}`, { measured: table.today.sentBytes }, bound));
  }
  showGoals(goals);
}

/** The server with this name, or none if it is not available here. */
function waysOf(name) {
  if (name === 'release') return ofRelease([{ ...TODAY, name }]);
  if (name === 'whole views') return [{ ...TODAY, name, changes: false }];
  const packages = new Packages(fileURLToPath(new URL('../../.tmp/web-rivals', import.meta.url)));
  const missing = packages.has(...COLYSEUS) ? null : packages.install(...COLYSEUS);
  const problem = missing ?? packages.problemOf('@colyseus/core');
  if (problem) console.log(`Colyseus: skipped: ${problem}`);
  return problem ? [] : [{ name, join: joinColyseus, importer: packages.importer() }];
}

/** Returns the figures of each round, by the name of the server. */
async function measure(load, ways, rounds) {
  const games = [];
  for (const way of ways) games.push({ name: way.name, all: [], ...(await start(way, load)) });
  for (let round = -load.warm; round < rounds; round += 1) {
    // The order alternates, so that no server always follows the same one.
    for (const { all, play } of round % 2 ? games.toReversed() : games) all.push(await play());
  }
  for (const { end } of games) await end();
  return Object.fromEntries(games.map(({ name, all }) => [name, all.slice(load.warm)]));
}

async function start({ name, join, changes, importer, parts }, load) {
  const { rooms, seats, senders, frames, items, rows, isPersonal, change, isShared } = load;
  const options = { rooms, items, rows, isPersonal, change, isShared, importer, parts };
  const script = fileURLToPath(new URL('game-server.mjs', import.meta.url));
  const server = spawn(process.execPath, [script, JSON.stringify(options)], {
    stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    timeout: LOAD_MS,
  });
  const exited = once(server, 'exit');
  const failure = exited.then(() => Promise.reject(new Error(`the server of ${name} has ended`)));
  const answer = async () => (await Promise.race([once(server, 'message'), failure]))[0];
  const { port, keys } = await answer();
  const clients = keys.flatMap((key) =>
    Array.from({ length: seats }, (_, seat) => ({ key, seat })),
  );
  await inTurns(clients, async (client) => {
    Object.assign(client, await join({ ...client, port, changes, importer }));
  });
  let moves = 0;
  const lastMoves = new Map();
  const endFrame = () => {
    server.send(moves);
    return answer();
  };

  function move({ key, seat, send }) {
    moves += 1;
    const position = { x: moves % 997, y: moves % 701 };
    lastMoves.set(key, { seat, ...position });
    return send(position);
  }

  function isCurrent({ key, players }) {
    const { seat, x, y } = lastMoves.get(key);
    const shown = players()?.[seat];
    return shown?.x === x && shown.y === y;
  }

  async function play() {
    const { moves: first, ...before } = await endFrame();
    for (let frame = 0; frame < frames; frame += 1) {
      // At a table, each player moves in every second frame: ten times a second.
      const isDue = ({ seat }) => seat < senders && (senders === 1 || seat % 2 === frame % 2);
      await Promise.all(clients.filter(isDue).map(move));
      await endFrame();
      await until(() => clients.every(isCurrent), `all clients of ${name} show the last move`);
    }
    const after = await endFrame();
    assert.equal(after.moves, moves);
    const perMove = ([figure, value]) => [figure, (after[figure] - value) / (moves - first)];
    return Object.fromEntries(Object.entries(before).map(perMove));
  }

  async function end() {
    await Promise.all(clients.map(({ leave }) => leave()));
    server.disconnect();
    await exited;
  }

  return { play, end };
}
