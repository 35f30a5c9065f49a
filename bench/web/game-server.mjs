// The server of events.mjs: one game, on chartmesh or on Colyseus. Eight players have a position
// and a secret, and everybody sees the items, which have 100 bytes each.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { setImmediate } from 'node:timers/promises';
import * as v from 'valibot';
import { assign, createMachine } from 'xstate';
import { trackPresence } from '../../dist/machine.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { rooms } from '../../dist/sharding/index.js';
import { expose, toNode, web } from '../../dist/web/index.js';
import { until } from './turns.mjs';

const FRAME_MS = 50;
const HOUR_MS = 3_600_000;

const options = JSON.parse(process.argv[2]);
const times = (length, make) => Array.from({ length }, (_, at) => make(at));
const newItems = () =>
  times(options.items, (id) => ({ id, n: 0, text: `${id}`.padEnd(74, ' word') }));
const secrets = times(8, (seat) => `s${seat}`);
const keys = times(options.rooms, (at) => `r${at}`);
const sockets = [];
const server = createServer({ keepAliveTimeout: HOUR_MS });
server.on('connection', (socket) => sockets.push(socket));
let moves = 0;

/** Resolves with the function that ends a frame. */
async function serveChartmesh() {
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
  const seatOf = (id) => Number(id.split('/')[1]);
  const move = assign(({ context, event: { by, x, y } }) => ({
    players: context.players.with(seatOf(by), { x, y }),
  }));
  const machine = createMachine({
    context: () => ({
      online: [],
      players: times(8, () => ({ x: 0, y: 0 })),
      secrets,
      items: newItems(),
    }),
    on: { move: { actions: [move, () => moves++] }, presence: { actions: trackPresence() } },
  });
  const cluster = new LocalCluster({ ...ports, clock, allowPortZero: true });
  await cluster.start({ nodeName: 'games', host: '127.0.0.1', port: 0, logger: false });
  const games = rooms(cluster, { name: 'games', machine });
  for (const key of keys) await games.create(key);
  const exposed = expose(games, {
    read: () => true,
    send: () => true,
    present: () => true,
    view: ({ caller, context: { players, items, secrets } }) => ({
      players,
      items,
      secret: secrets[seatOf(caller.id)],
    }),
    events: { move: v.object({ x: v.number(), y: v.number() }) },
  });
  const api = web({
    caller: ({ headers }) => ({ id: headers.get('user') }),
    kinds: { games: exposed },
    // No stream ends or pings during the measurement, and frames may be shorter than in real time.
    limits: { streamMs: HOUR_MS, pingMs: HOUR_MS, askMs: 60_000, requestsPerSecond: 1_000 },
  });
  await once(server.on('request', toNode(api)).listen(0, '127.0.0.1'), 'listening');
  return () => {
    for (const timer of [...due]) if (due.delete(timer)) timer.fire();
  };
}

async function serveColyseus() {
  const { load } = await import(options.importer);
  const { Room, Server, matchMaker } = await load('@colyseus/core');
  const { Encoder, StateView, schema, t } = await load('@colyseus/schema');
  const { WebSocketTransport } = await load('@colyseus/ws-transport');
  Encoder.BUFFER_SIZE = 2 ** 17;
  const Player = schema({ x: t.number(), y: t.number(), secret: t.string().view() });
  const Item = schema({ id: t.number(), n: t.number(), text: t.string() });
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
      this.state.items.push(...newItems().map((item) => new Item(item)));
      this.onMessage('move', ({ userData: player }, { x, y }) => {
        player.assign({ x, y });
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

const endFrame = await (options.importer ? serveColyseus() : serveChartmesh());
const total = (name) => sockets.reduce((sum, socket) => sum + socket[name], 0);

process.on('message', async (sent) => {
  await until(() => moves >= sent, 'the server has all moves');
  // A state reaches the watchers of its room within a few turns of the event loop.
  for (let turn = 0; turn < 4; turn += 1) await setImmediate();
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
