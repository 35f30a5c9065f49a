import { randomInt } from 'node:crypto';
import { createServer } from 'node:net';

/**
 * Operating systems use no port of this range for outgoing connections. So no connection can take
 * the port first.
 */
const PORTS = [10_000, 32_768];
const MAX_TRIES = 100;

/** Finds a port without a listener. */
export async function freePort(host = '127.0.0.1') {
  for (let tries = 0; tries < MAX_TRIES; tries += 1) {
    const port = randomInt(...PORTS);
    if (await isFree(host, port)) return port;
  }
  throw new Error(`none of ${MAX_TRIES} ports is free`);
}

function isFree(host, port) {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, host, () => server.close(() => resolve(true)));
  });
}
