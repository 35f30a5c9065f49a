// One server's CPU time and socket bytes for each move in a game. The servers of a load run side by
// side, and take turns in rounds. This process plays all clients, and ends each frame of 50 ms
// itself, so that the number of updates does not depend on the speed of the machine.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { loadavg } from 'node:os';
import { fileURLToPath } from 'node:url';
import { spawn } from '../../campaigns/support/child-process.mjs';
import { judged, showGoals } from '../support/goals.mjs';
import { Packages } from '../support/packages.mjs';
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
const TABLES = { rooms: 50, seats: 8, senders: 8, frames: 4, maxBytes: 1_000 };
const AUDIENCE = { rooms: 1, seats: 500, senders: 1, frames: 10, maxBytes: 60_000 };
const LOADS = [
  { name: '50 rooms of eight, small state', ...TABLES, items: 0, maxCpu: { Colyseus: 4 } },
  { name: '50 rooms of eight, 20 kB', ...TABLES, items: 200, maxCpu: {} },
  { name: '500 viewers, small state', ...AUDIENCE, items: 0, maxCpu: { Colyseus: 4 } },
  { name: '500 viewers, 20 kB', ...AUDIENCE, items: 200, maxCpu: { 'whole views': 0.4 } },
];
const WARM_ROUNDS = 3;
const LOAD_MS = 1_800_000;

export async function compareEvents(rounds) {
  const packages = new Packages(fileURLToPath(new URL('../../.tmp/web-rivals', import.meta.url)));
  const missing = packages.has(...COLYSEUS) ? null : packages.install(...COLYSEUS);
  const problem = missing ?? packages.problemOf('@colyseus/core');
  if (problem) console.log(`Colyseus: skipped: ${problem}`);
  const ways = [
    { name: 'changes', join: joinWeb, changes: true },
    { name: 'whole views', join: joinWeb, changes: false },
    ...(problem ? [] : [{ name: 'Colyseus', join: joinColyseus, importer: packages.importer() }]),
  ];
  const goals = [];
  for (const load of LOADS) {
    const found = await measure(load, ways, rounds);
    console.log(`For each event with ${load.name}, at a load of ${short(loadavg()[0])}:`);
    console.table(found);
    const bound = { atMost: load.maxBytes, isCount: true };
    goals.push(judged(`bytes, ${load.name}`, { measured: found.changes.sentBytes }, bound));
    for (const [other, atMost] of Object.entries(load.maxCpu)) {
      if (!found[other]) continue;
      const measured = found.changes.cpuUs / found[other].cpuUs;
      goals.push(judged(`CPU time beside ${other}, ${load.name}`, { measured }, { atMost }));
    }
  }
  showGoals(goals);
}

async function measure(load, ways, rounds) {
  const games = [];
  for (const way of ways) games.push({ name: way.name, all: [], ...(await start(way, load)) });
  for (let round = -WARM_ROUNDS; round < rounds; round += 1) {
    for (const { all, play } of games) all.push(await play());
  }
  const found = {};
  for (const { name, all, end } of games) {
    await end();
    const middle = (figure) =>
      Math.round(median(all.slice(WARM_ROUNDS).map((each) => each[figure])));
    found[name] = Object.fromEntries(Object.keys(all[0]).map((figure) => [figure, middle(figure)]));
  }
  return found;
}

async function start({ name, join, changes, importer }, { rooms, seats, senders, frames, items }) {
  const script = fileURLToPath(new URL('game-server.mjs', import.meta.url));
  const server = spawn(process.execPath, [script, JSON.stringify({ rooms, items, importer })], {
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
