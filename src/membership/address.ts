/** Addresses to dial. Only the handshake proves which node answers at an address. */
import { InvalidNodeIdError } from '../errors.ts';
import { CLUSTER_DEFAULTS } from '../limits.ts';
import type { SocketAddress } from '../ports.ts';
import { bareHost, bracketed, dialledHostProblem, hostProblem } from './host.ts';
import { nodeNameProblem } from './node-name.ts';

export { isLoopback, isWildcard } from './host.ts';

export interface Seed {
  /** The name of the expected node, or null for any node. */
  readonly name: string | null;
  readonly host: string;
  readonly port: number;
  /** `name@host:port` or `host:port`, canonical: equal seeds have equal texts. */
  readonly text: string;
}

/** Returns the address, or why the string is invalid. `problemOf` validates the host. */
export function readAddress(text: string, problemOf = hostProblem): SocketAddress | string {
  if (text.includes('://')) return 'is a URL: expected host:port';
  const colon = text.lastIndexOf(':');
  // In an IPv6 address the last colon is not always the start of a port.
  if (colon < 0 || text.endsWith(']')) return 'has no port: expected host:port';
  const hostText = text.slice(0, colon);
  if (hostText.includes(':') && !hostText.startsWith('[')) {
    return /^[^:]+:\d+[^:]*$/.test(hostText)
      ? 'has more than one port: separate seeds by commas'
      : 'an IPv6 host must be in brackets, like [::1]:4369';
  }
  const host = bareHost(hostText);
  const problem = problemOf(host);
  if (problem !== null) {
    return /["']/.test(text) ? 'has quotation marks: expected host:port alone' : problem;
  }
  const portText = text.slice(colon + 1);
  const port = Number(portText);
  return /^[1-9]\d{0,4}$/.test(portText) && port <= 65_535 ? { host, port } : PORT_RULE;
}

const PORT_RULE = 'port must be an integer from 1 to 65535, in decimal digits without leading zero';

/** The pseudo-address of a run's mailbox in the store. It is in no node id, and never resolved. */
export function storeAddressOf(uid: string): SocketAddress {
  return { host: `${uid}.store.invalid`, port: 1 };
}

/** The inverse of `storeAddressOf`. */
export function uidAt({ host }: SocketAddress): string {
  return host.slice(0, host.indexOf('.'));
}

/** Whether a host, or `host:port`, is an address from `storeAddressOf`. */
export function isStoreAddress(address: string): boolean {
  return /^[0-9a-f]{32}\.store\.invalid(?::1)?$/.test(address);
}

export function formatAddress(address: SocketAddress): string {
  return `${bracketed(address.host)}:${address.port}`;
}

/** Accepts `name@host:port` and `host:port`. */
export function parseSeed(text: string): Seed {
  if (typeof text !== 'string') throw new InvalidNodeIdError(text, 'must be a string');
  const at = text.indexOf('@');
  const name = at < 0 ? null : text.slice(0, at);
  const nameProblem = name === null ? null : nodeNameProblem(name);
  if (nameProblem !== null) throw new InvalidNodeIdError(text, nameProblem);
  const read = readAddress(text.slice(at + 1), dialledHostProblem);
  if (typeof read === 'string') throw new InvalidNodeIdError(text, read);
  const address = formatAddress(read);
  return { name, ...read, text: name === null ? address : `${name}@${address}` };
}

/** Adds the default port to a bare `name@host`. JavaScript callers may pass any value. */
export function withPort(target: string): string {
  const isPortless = typeof target === 'string' && /^[^@]+@(?:[^:[\]]+|\[[^\]]+\])$/.test(target);
  return isPortless ? `${target}:${CLUSTER_DEFAULTS.PORT}` : target;
}
