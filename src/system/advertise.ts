import { createSocket } from 'node:dgram';
import { isIPv4, isIPv6 } from 'node:net';
import { networkInterfaces } from 'node:os';
import { isLoopback, isWildcard } from '../membership/host.ts';
import type { Random, Resolver, SocketAddress } from '../ports.ts';
import { systemResolver } from './resolver.ts';

export interface AdvertiseInput {
  readonly bindHost: string;
  readonly advertiseHost: string | undefined;
  readonly seeds: readonly SocketAddress[];
  /** The host to advertise while the machine has no network. Default: 127.0.0.1. */
  readonly lastResort?: string | undefined;
}

export interface Interface {
  readonly name: string;
  readonly address: string;
  readonly family: 'IPv4' | 'IPv6';
  readonly internal: boolean;
}

export interface AdvertiseSources {
  readonly resolver: Resolver;
  /** The source address of the kernel for packets to an IP address; null without a route. */
  routeSource(to: string, done: (address: string | null) => void): void;
  interfaces(): readonly Interface[];
}

/** Documentation addresses (RFC 5737, RFC 3849). Only the default route leads to them. */
const ANYWHERE_IPV4 = '192.0.2.1';
const ANYWHERE_IPV6 = '2001:db8::1';

/** Unique local addresses (RFC 4193). */
const PRIVATE_IPV6 = /^f[cd][0-9a-f]{2}:/i;

/** Interfaces that other machines can hardly ever reach: bridges, containers, tunnels. */
const VIRTUAL =
  /^(br|docker|podman|veth|virbr|vmnet|vbox|lxc|lxd|cni|cali|flannel|tun|tap|wg|utun|zt|tailscale|vethernet)/i;

/**
 * Finds the host at which peers can dial this node, never a wildcard. It asks the kernel for
 * routes, and sends nothing except DNS queries for the seeds, one after the other. It has no
 * timeout.
 */
export function advertisedHost(
  input: AdvertiseInput,
  sources: AdvertiseSources,
  done: (host: string) => void,
): void {
  const { bindHost, advertiseHost, seeds, lastResort = '127.0.0.1' } = input;
  const fixed = [advertiseHost, bindHost].find((host) => host !== undefined && !isWildcard(host));
  if (fixed !== undefined) return done(fixed);
  const acceptsIpv6 = isIPv6(bindHost);
  const isUsable = (to: string) => !isLoopback(to) && (acceptsIpv6 || isIPv4(to));
  const towardsAddress: Search = (to, found) =>
    sources.routeSource(to, (source) => found(source && isReachable(source) ? source : null));
  const towardsHost: Search = (host, found) =>
    sources.resolver.resolve(host, (result) =>
      first(result.ok ? result.addresses.filter(isUsable) : [], towardsAddress, found),
    );
  const seedHosts = seeds.map(({ host }) => host).filter((host) => !isLoopback(host));
  first([...seedHosts, ANYWHERE_IPV4, ANYWHERE_IPV6], towardsHost, (address) =>
    done(address ?? ownAddress(sources.interfaces(), acceptsIpv6) ?? lastResort),
  );
}

type Search = (to: string, found: (address: string | null) => void) => void;

/** Tries the targets in order, until one yields an address. */
function first([to, ...others]: readonly string[], search: Search, found: Parameters<Search>[1]) {
  if (to === undefined) return found(null);
  search(to, (address) => {
    if (address === null) first(others, search, found);
    else found(address);
  });
}

function ownAddress(interfaces: readonly Interface[], acceptsIpv6: boolean): string | undefined {
  const outside = outsideOf(interfaces);
  const ipv4 = outside.find(({ family }) => family === 'IPv4');
  return (ipv4 ?? (acceptsIpv6 ? outside[0] : undefined))?.address;
}

/**
 * A loopback address for the id of a node that starts before its network is up. It is random, since
 * several machines may start like that with the same node name, and need different ids. A cluster
 * whose seeds are all on loopback keeps 127.0.0.1.
 */
export function lastResortFor(seeds: readonly SocketAddress[], random: Random): string {
  if (seeds.every(({ host }) => isLoopback(host))) return '127.0.0.1';
  const [a = 0, b = 0, c = 0] = random.bytes(3);
  return `127.${1 + (a % 254)}.${b}.${1 + (c % 254)}`;
}

/**
 * The default address to listen on: all IPv4 interfaces. It includes IPv6 in two cases. A host
 * without a reachable IPv4 address may later get an address of either family. And for a node with a
 * store, a private IPv6 network may be the only one that the nodes share. A node with a store uses
 * this default only if its peers must authenticate, and otherwise listens on loopback.
 */
export function defaultBindHost(interfaces: readonly Interface[], hasStore = false): string {
  if (hasStore && PRIVATE_IPV6.test(ipv6Host(interfaces) ?? '')) return '::';
  const hasIpv4 = interfaces.some(
    ({ address, family, internal }) => family === 'IPv4' && !internal && isReachable(address),
  );
  return !hasIpv4 && interfaces.some(({ family }) => family === 'IPv6') ? '::' : '0.0.0.0';
}

/** The IPv6 address of this machine for other nodes. A private address is preferred. */
export function ipv6Host(interfaces: readonly Interface[]): string | undefined {
  const addresses = outsideOf(interfaces)
    .filter(({ family }) => family === 'IPv6')
    .map(({ address }) => address);
  return addresses.find((address) => PRIVATE_IPV6.test(address)) ?? addresses[0];
}

function outsideOf(interfaces: readonly Interface[]): readonly Interface[] {
  return interfaces.filter(
    ({ name, address, internal }) => !internal && !VIRTUAL.test(name) && isReachable(address),
  );
}

/** Whether other machines can reach the address. A link-local address needs an interface name. */
function isReachable(address: string): boolean {
  const linkLocal = /^(169\.254\.|fe[89ab])/i.test(address);
  return !linkLocal && !isLoopback(address) && !isWildcard(address);
}

/** The port does not matter, since nothing is sent. */
const PROBE_PORT = 9;

export const systemSources: AdvertiseSources = {
  resolver: systemResolver,
  routeSource,
  interfaces: () =>
    Object.entries(networkInterfaces()).flatMap(([name, addresses = []]) =>
      addresses.map(({ address, family, internal }) => ({ name, address, family, internal })),
    ),
};

/** Connects a UDP socket, for which the kernel chooses a route and a source address. */
function routeSource(to: string, done: (address: string | null) => void): void {
  const socket = createSocket(isIPv6(to) ? 'udp6' : 'udp4');
  let answered = false;
  const answer = (address: string | null) => {
    if (answered) return;
    answered = true;
    socket.close();
    done(address);
  };
  socket.on('error', () => answer(null));
  socket.once('connect', () => answer(socket.address().address));
  // Exclusive: otherwise a worker of node:cluster would ask its primary.
  socket.bind({ port: 0, exclusive: true }, () => socket.connect(PROBE_PORT, to));
}
