// Measures the machine's own cost of such a mesh: plain sockets with the same traffic, and without
// any processing.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { availableParallelism } from 'node:os';
import { setTimeout as wait } from 'node:timers/promises';
import { serve, withBare } from './bare.mjs';

/** The size of a signed heartbeat, with header and tag. */
const BEAT = Buffer.alloc(150, 1);

/**
 * Returns the CPU usage, in percent of all cores, of `size` processes that only exchange
 * heartbeats.
 */
export function bareLoad(size, intervalMs, idleMs) {
  return withBare(import.meta.url, size, async (askAll) => {
    const ports = await askAll(() => ({ type: 'listen' }));
    await askAll((index) => ({ type: 'beat', ports: ports.slice(0, index), intervalMs }));
    await wait(intervalMs);
    const before = await askAll(() => ({ type: 'usage' }));
    const since = performance.now();
    await wait(idleMs);
    const after = await askAll(() => ({ type: 'usage' }));
    const cpuMs = after.reduce((sum, ms, index) => sum + ms - before[index], 0);
    return (cpuMs / (performance.now() - since) / availableParallelism()) * 100;
  });
}

const sockets = new Set();

function add(socket) {
  sockets.add(socket.setNoDelay(true));
  socket.on('error', () => {}).resume();
}

serve(import.meta.url, {
  async listen() {
    const server = createServer(add).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return server.address().port;
  },
  async beat({ ports, intervalMs }) {
    for (const port of ports) add(connect(port, '127.0.0.1'));
    const beat = () => {
      for (const socket of sockets) socket.write(BEAT);
    };
    setTimeout(() => setInterval(beat, intervalMs), Math.random() * intervalMs);
    return null;
  },
  async usage() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
});
