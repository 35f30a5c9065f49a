// The server of events.mjs: one game, on chartmesh or on Colyseus. Eight players have a position
// and a secret, and everybody sees the items, which have 100 bytes each. With `rows`, the game is
// an entity, and each move changes every row of a table of scores.
// With `change`, a move also replaces `all` items, or adds three `points` to a sliding window.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import * as v from 'valibot';
import { assign, createMachine } from 'xstate';
import { until } from './turns.mjs';

const FRAME_MS = 50;
const HOUR_MS = 3_600_000;

const options = JSON.parse(process.argv[2]);
const times = (length, make) => Array.from({ length }, (_, at) => make(at));
const isDrawing = options.change === 'points';
const rowOf = (id, n) => ({ id, n, text: `${n || ''}${id}`.padEnd(74, ' word') });
const newItems = (n = 0) =>
  times(options.items, (id) => (isDrawing ? [id % 997, id % 701] : rowOf(id, n)));
const strokeAt = ({ x, y }) => times(3, (at) => [x + at, y + at]);
const secrets = times(8, (seat) => `s${seat}`);
const keys = times(options.rooms, (at) => `r${at}`);
const sockets = [];
const server = createServer({ keepAliveTimeout: HOUR_MS });
server.on('connection', (socket) => sockets.push(socket));
let moves = 0;

/** Imports from today's build or from that of a release. */
const built = (path) => import(new URL(path, options.parts));
const seatOf = (id) => Number(id.split('/')[1]);
const newPlayers = () => times(8, () => ({ x: 0, y: 0 }));
const move = assign(({ context, event: { by, x, y } }) => ({
  players: context.players.with(seatOf(by), { x, y }),
}));

async function startCluster(ports, config) {
  const { LocalCluster } = await built('parts.js');
  const cluster = new LocalCluster({ ...ports, allowPortZero: true });
  await cluster.start({ nodeName: 'games', host: '127.0.0.1', port: 0, logger: false, ...config });
  return cluster;
}

async function serveGames(games, rules) {
  const { expose, toNode, web } = await built('web/index.js');
  for (const key of keys) await games.create(key);
  const exposed = expose(games, {
    read: () => true,
    send: () => true,
    events: { move: v.object({ x: v.number(), y: v.number() }) },
    ...rules,
  });
  const api = web({
    caller: ({ headers }) => ({ id: headers.get('user') }),
    kinds: { games: exposed },
    // No stream ends or pings during the measurement, and frames may be shorter than in real time.
    limits: { streamMs: HOUR_MS, pingMs: HOUR_MS, askMs: 60_000, requestsPerSecond: 1_000 },
  });
  await once(server.on('request', toNode(api)).listen(0, '127.0.0.1'), 'listening');
}

/**
 * Serves the game with a table of scores. Each move waits until all viewers have received the
 * previous one, so no frame needs to be ended.
 */
async function serveScores() {
  const { systemPorts } = await built('parts.js');
  const { defineKind, entities, memoryStore } = await built('durable/index.js');
  const rowsOf = (round) =>
    times(options.rows, (id) => ({
      id,
      score: (id * 7_919 + round * 104_729) % 1_000_003,
      rank: (id + round) % options.rows,
    }));
  const score = assign(({ context: { round } }) => ({ round: round + 1, rows: rowsOf(round + 1) }));
  const machine = createMachine({
    context: () => ({ players: newPlayers(), round: 0, rows: rowsOf(0) }),
    on: { move: { actions: [move, score, () => moves++] } },
  });
  const cluster = await startCluster(systemPorts(), { store: memoryStore() });
  const games = entities(cluster, defineKind({ name: 'games', machine }));
  await games.started;
  await serveGames(games, {
    view({ caller, context: { players, rows } }) {
      const own = rows[options.isPersonal ? seatOf(caller.id) : 0];
      return { players, rows: rows.map((row) => ({ ...row, lead: row.score - own.score })) };
    },
  });
  return () => {};
}

/** Resolves with the function that ends a frame. */
async function serveRooms() {
  const { systemPorts } = await built('parts.js');
  const { trackPresence } = await built('machine.js');
  const { rooms } = await built('rooms/index.js');
  const ports = systemPorts();
  const due = new Set();
  // During the game, the timers that pace updates fire at the end of the frame.
  const clock = {
    ...ports.clock,
    setTimeout(fire, ms) {
      if (moves === 0 || ms <= 0 || ms > FRAME_MS) return ports.clock.setTimeout(fire, ms);
      const timer = { fire };
      due.add(timer);
      return timer;
    },
    clearTimeout: (timer) => due.delete(timer) || ports.clock.clearTimeout(timer),
  };
  const change = assign(({ context: { items }, event }) => ({
    items: isDrawing ? [...items, ...strokeAt(event)].slice(-options.items) : newItems(event.x),
  }));
  const actions = [move, ...(options.change ? [change] : []), () => moves++];
  const machine = createMachine({
    context: () => ({ online: [], players: newPlayers(), secrets, items: newItems() }),
    on: { move: { actions }, presence: { actions: trackPresence() } },
  });
  const cluster = await startCluster({ ...ports, clock });
  await serveGames(rooms(cluster, { name: 'games', machine }), {
    present: () => true,
    ...(options.isShared && { shared: ['players', 'items'] }),
    view({ caller, context }) {
      const secret = context.secrets[seatOf(caller.id)];
      return options.isShared
        ? { secret }
        : { players: context.players, items: context.items, secret };
    },
  });
  return () => {
    for (const timer of [...due]) if (due.delete(timer)) timer.fire();
  };
}

async function serveColyseus() {
  const { load } = await import(options.importer);
  const { Room, Server, matchMaker } = await load('@colyseus/core');
  const { Encoder, StateView, schema, t } = await load('@colyseus/schema');
  const { WebSocketTransport } = await load('@colyseus/ws-transport');
  Encoder.BUFFER_SIZE = 2 ** 20;
  const Player = schema({ x: t.number(), y: t.number(), secret: t.string().view() });
  const Item = schema(
    isDrawing
      ? { x: t.number(), y: t.number() }
      : { id: t.number(), n: t.number(), text: t.string() },
  );
  const itemOf = (item) => new Item(isDrawing ? { x: item[0], y: item[1] } : item);
  const State = schema({ players: t.array(Player), items: t.array(Item) });
  const games = [];
  class Game extends Room {
    state = new State();
    patchRate = HOUR_MS;
    autoDispose = false;

    onCreate({ key }) {
      this.roomId = key;
      games.push(this);
      this.state.players.push(...secrets.map((secret) => new Player({ x: 0, y: 0, secret })));
      this.state.items.push(...newItems().map(itemOf));
      this.onMessage('move', ({ userData: player }, { x, y }) => {
        player.assign({ x, y });
        const { items } = this.state;
        if (isDrawing) {
          items.splice(0, 3);
          items.push(...strokeAt({ x, y }).map(itemOf));
        } else if (options.change) for (const item of items) item.assign(rowOf(item.id, x));
        moves += 1;
      });
    }

    onJoin(client, { seat }) {
      client.userData = this.state.players[seat];
      if (!client.userData) return;
      client.view = new StateView();
      client.view.add(client.userData);
    }
  }
  const transport = new WebSocketTransport({ server, pingInterval: HOUR_MS });
  const colyseus = new Server({ transport, greet: false });
  colyseus.define('game', Game);
  await colyseus.listen(0, '127.0.0.1');
  for (const key of keys) await matchMaker.createRoom('game', { key });
  return () => {
    for (const game of games) game.broadcastPatch();
  };
}

const serveChartmesh = options.rows ? serveScores : serveRooms;
const endFrame = await (options.importer ? serveColyseus() : serveChartmesh());
const total = (name) => sockets.reduce((sum, socket) => sum + socket[name], 0);

process.on('message', async (sent) => {
  await until(() => moves >= sent, 'the server has all moves');
  // A state reaches the watchers of its room within a few turns of the event loop. Whole states
  // need more, because a node delivers about 250 kB to itself in each turn.
  const turns = 4 + Math.floor((options.rooms * (options.items ?? 0)) / 1_000);
  for (let turn = 0; turn < turns; turn += 1) await setImmediate();
  endFrame();
  const { user, system } = process.cpuUsage();
  process.send({
    moves,
    cpuUs: user + system,
    sentBytes: total('bytesWritten'),
    receivedBytes: total('bytesRead'),
  });
});
process.on('disconnect', () => process.exit());
process.send({ port: server.address().port, keys });
