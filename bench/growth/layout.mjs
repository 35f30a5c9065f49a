// What chartmesh and Serf share: the names and addresses of the nodes, the key and the clock.
import { randomBytes, randomInt } from 'node:crypto';

const NETWORK = randomInt(1, 250);
/** Below the ports that Linux gives to outgoing connections. */
export const PORT = randomInt(20_000, 30_000);
export const KEY = randomBytes(32).toString('base64');

export const nameOf = (index) => `n${index}`;

/** Each node has its own loopback address, so no free port has to be found for it. */
export const hostOf = (index) => `127.${NETWORK}.${Math.floor(index / 250)}.${1 + (index % 250)}`;

/** All nodes join through node 0. */
export const seedsOf = (index, port = PORT) => (index === 0 ? [] : [`${hostOf(0)}:${port}`]);

/** The monotonic clock of the host, which all its processes share. */
export const nowMs = () => Number(process.hrtime.bigint()) / 1e6;
