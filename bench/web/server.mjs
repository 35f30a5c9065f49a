// The server of run.mjs: one node on a SQLite file, whose reads it counts and whose commits it
// times.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { assign, createMachine } from 'xstate';
import { defineKind, entities, sqliteStore } from '../../dist/durable/index.js';
import { LocalCluster, systemPorts } from '../../dist/parts.js';
import { expose, toNode, web } from '../../dist/web/index.js';
import { inTurns, nowMs } from './turns.mjs';

const HOUR_MS = 3_600_000;
const PATIENT = { timeoutMs: 120_000 };

const machine = createMachine({
  context: { count: 0, note: 'x'.repeat(100) },
  on: { add: { actions: assign({ count: ({ context }) => context.count + 1 }) } },
});

let reads = 0;
const committedAt = new Map();

const sqlite = sqliteStore(process.argv[2]);
const store = {
  name: sqlite.name,
  async open(...args) {
    const session = await sqlite.open(...args);
    const watched = {
      read(request) {
        reads += 1;
        return session.read(request);
      },
      async write(request) {
        const isWritten = await session.write(request);
        committedAt.set(request.key, nowMs());
        return isWritten;
      },
    };
    const own = (name) => session[name]?.bind?.(session) ?? session[name];
    return new Proxy(session, { get: (_, name) => watched[name] ?? own(name) });
  },
};

const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
await cluster.start({ store, host: '127.0.0.1', port: 0 });
const counters = entities(cluster, defineKind({ name: 'counters', machine }));
await counters.started;

const api = web({
  caller: ({ headers }) => ({ id: headers.get('user') }),
  kinds: {
    counters: expose(counters, {
      read: () => true,
      view: ({ context }) => context,
      events: { add: null },
      send: () => true,
    }),
  },
  // No stream ends or pings during the measurement.
  limits: { streamMs: HOUR_MS, pingMs: HOUR_MS, askMs: HOUR_MS },
});
const server = createServer(toNode(api));
await once(server.listen(0, '127.0.0.1'), 'listening');

const COMMANDS = {
  create: (keys) => inTurns(keys, (key) => counters.create(key, undefined, PATIENT)),
  /** Sends one event to each entity. Resolves with the times of their commits. */
  async step(keys) {
    await inTurns(keys, (key) => counters.get(key).ask({ type: 'add' }, PATIENT));
    return keys.map((key) => committedAt.get(key));
  },
  usage() {
    const { user, system } = process.cpuUsage();
    return { reads, cpuMs: (user + system) / 1_000 };
  },
  bytes() {
    globalThis.gc();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  },
};

process.on('message', async ([name, keys]) => process.send([await COMMANDS[name](keys)]));
process.on('disconnect', () => process.exit());
process.send([server.address().port]);
