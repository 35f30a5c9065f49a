// A proxy in front of PostgreSQL that counts requests, and how many of them were sequential.
// A request is a simple query, or all messages up to a Sync. Its depth is one more than that of the
// deepest request that was answered before it was sent.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

/** In each direction, so that requests that a client sends together are in flight together. */
const DELAY_MS = 1;
/** Longer than an entity delays its last write. */
const QUIET_MS = 120;
const MAX_QUIET_WAITS = 500;
/** Leases and the list of nodes, which a node maintains whatever it does. */
const BACKGROUND = /update chartmesh_life|chartmesh_node/;
const [PARSE, QUERY, SYNC, READY] = 'PQSZ';

export class CountingProxy {
  /** Options of `pg` that lead through this proxy. */
  options;
  tally = newTally();
  /** The delay in each direction. Lowering it under traffic would reorder the bytes. */
  delayMs = DELAY_MS;
  #listener;

  static async start({ options }) {
    const proxy = new CountingProxy();
    proxy.#listener = createServer({ noDelay: true }, (client) => {
      proxy.#relay(client, connect(`${options.host}/.s.PGSQL.5432`));
    });
    await once(proxy.#listener.listen(0, '127.0.0.1'), 'listening');
    proxy.options = { ...options, host: '127.0.0.1', port: proxy.#listener.address().port };
    return proxy;
  }

  /** Waits until no request has been sent for a while. Returns the tally, and starts a new one. */
  async settle() {
    const { tally } = this;
    for (let waits = 0; waits < MAX_QUIET_WAITS; waits += 1) {
      const { requests } = tally;
      await pause(QUIET_MS);
      if (tally.requests > requests || tally.open > 0) continue;
      this.tally = newTally();
      return tally;
    }
    throw new Error('the requests do not end');
  }

  stop() {
    this.#listener.close();
  }

  #relay(client, server) {
    // The first ReadyForQuery answers the startup, which is not counted.
    const pending = [null];
    let text = '';
    onMessages(client, true, (type, body) => {
      if (type === PARSE || type === QUERY) text += body;
      if (type !== SYNC && type !== QUERY) return;
      pending.push(BACKGROUND.test(text) ? null : this.#count());
      text = '';
    });
    onMessages(server, false, (type) => {
      const answered = type === READY && pending.shift();
      if (answered) setTimeout(answered, this.delayMs);
    });
    forward(client, server, this);
    forward(server, client, this);
  }

  /** Counts a request, and returns the function to call when it has been answered. */
  #count() {
    const { tally } = this;
    const depth = tally.depth + 1;
    tally.requests += 1;
    tally.open += 1;
    return () => {
      tally.depth = Math.max(tally.depth, depth);
      tally.open -= 1;
    };
  }
}

function newTally() {
  return { depth: 0, requests: 0, open: 0 };
}

function forward(from, to, proxy) {
  from.on('data', (chunk) => setTimeout(() => to.write(chunk), proxy.delayMs));
  from.on('error', () => {}).on('close', () => setTimeout(() => to.destroy(), proxy.delayMs));
}

/** Splits a stream into messages. A client's first message, the startup, has no type byte. */
function onMessages(socket, hasStartup, handle) {
  let rest = Buffer.alloc(0);
  let isStartup = hasStartup;
  socket.on('data', (chunk) => {
    for (rest = Buffer.concat([rest, chunk]); rest.length >= 5; isStartup = false) {
      const end = isStartup ? rest.readInt32BE(0) : 1 + rest.readInt32BE(1);
      if (rest.length < end) break;
      if (!isStartup) handle(String.fromCharCode(rest[0]), rest.toString('latin1', 5, end));
      rest = rest.subarray(end);
    }
  });
}
