/** The host of a node: an IPv4 address, an IPv6 address or a host name (RFC 1123). */
import { BlockList, isIPv4, isIPv6 as isIPv6Text } from 'node:net';

const MAX_HOST_LENGTH = 253;
const LABEL = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/i;
/**
 * A label of a name that is only dialled. Resolvers also accept names with underscores, for example
 * those of services in Docker Compose.
 */
const DIALLED_LABEL = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/i;

/** Tests for a colon first, because the pattern of `node:net` is slow, and most hosts have none. */
function isIPv6(text: string): boolean {
  return text.includes(':') && isIPv6Text(text);
}

/** The host in lower case, and an IPv6 address without brackets. Ids are compared in this form. */
export function bareHost(text: string): string {
  const inner = text.startsWith('[') && text.endsWith(']') ? text.slice(1, -1) : text;
  return (isIPv6(inner) ? inner : text).toLowerCase();
}

/** The reason why a host without brackets cannot be part of a node id, or null. */
export function hostProblem(host: string): string | null {
  return addressProblem(host) ?? (isIPv6(host) || isIPv4(host) ? null : nameProblem(host));
}

/** Why a host without brackets cannot be dialled, or null. Allows underscores and a final dot. */
export function dialledHostProblem(host: string): string | null {
  const problem = addressProblem(host);
  if (problem !== null || isIPv6(host) || isIPv4(host)) return problem;
  return labelsProblem(host.endsWith('.') ? host.slice(0, -1) : host, DIALLED_LABEL);
}

/** Finds the problems of a host other than invalid DNS labels. */
function addressProblem(host: string): string | null {
  if (host === '') return 'host is empty';
  if (host === 'undefined') return 'host is the word "undefined": a variable is probably unset';
  if (host.includes('://')) return 'host is a URL: expected the host alone';
  if (host.includes('%')) return 'host must not have an IPv6 zone ("%...")';
  if (isIPv6(host)) return null;
  if (/^[^[\]:]+:\d+$/.test(host))
    return 'host must not contain a port, which is a separate option';
  if (/[[\]:]/.test(host)) return `host ${JSON.stringify(host)} is not an IPv6 address`;
  if (/^[\d.]*\.[\d.]*$/.test(host)) {
    return isIPv4(host) ? null : 'host must be four numbers from 0 to 255 without leading zeros';
  }
  // The system's resolver would read a number as an IPv4 address, such as `0` as the wildcard.
  if (/^\d{1,10}$/.test(host)) return 'host must be a name or an IP address, not a number';
  return null;
}

function nameProblem(host: string): string | null {
  if (host.endsWith('.')) return 'host must not end with a dot';
  if (host.includes('_')) return 'host must not contain an underscore';
  return labelsProblem(host, LABEL);
}

function labelsProblem(host: string, rule: RegExp): string | null {
  if (host.length > MAX_HOST_LENGTH) return `host must have at most ${MAX_HOST_LENGTH} characters`;
  return host.split('.').every((label) => rule.test(label))
    ? null
    : 'host must be an IP address, or labels of 1 to 63 letters, digits and inner hyphens';
}

/** The host as written before a port: an IPv6 address in brackets. */
export function bracketed(host: string): string {
  return isIPv6(host) ? `[${host}]` : host;
}

export function isLoopback(host: string): boolean {
  const bare = bareHost(host);
  return bare === 'localhost' || bare.endsWith('.localhost') || listed(LOOPBACK, bare);
}

/** Whether the address means every interface to a listener. Nothing can dial such an address. */
export function isWildcard(host: string): boolean {
  return listed(WILDCARD, bareHost(host));
}

const LOOPBACK = new BlockList();
LOOPBACK.addSubnet('127.0.0.0', 8, 'ipv4');
LOOPBACK.addAddress('::1', 'ipv6');

const WILDCARD = new BlockList();
WILDCARD.addAddress('0.0.0.0', 'ipv4');
WILDCARD.addAddress('::', 'ipv6');

/** Compares by value, so every spelling of an IPv6 or mapped IPv4 address counts. */
function listed(list: BlockList, host: string): boolean {
  if (isIPv4(host)) return list.check(host, 'ipv4');
  return isIPv6(host) && list.check(host, 'ipv6');
}
