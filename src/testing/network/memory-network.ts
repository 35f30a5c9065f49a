import { isIP } from 'node:net';
import type { Network, Random, Resolved, Resolver } from '../../ports.ts';
import type { TestClock } from '../clock/clock.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import { SimulationError } from '../clock/simulation-error.ts';
import { assertValid, BYTES_PER_SECOND, CONDITIONS } from '../clock/simulation-schema.ts';
import { MemoryHost, MemoryMachine } from './memory-host.ts';
import { type MemoryLink, systemError } from './memory-link.ts';
import { Path, type PathConditions } from './memory-path.ts';
import { ReadPace } from './segment.ts';

/** The conditions given here are the defaults for all paths between hosts. */
export interface MemoryNetworkOptions extends PathConditions {
  /** The virtual clock on which packets travel. */
  readonly clock: TestClock;
  /** Decides the delays and losses of packets. */
  readonly random: Random;
}

/**
 * Simulated hosts with TCP connections, on a virtual clock, with the faults of real networks.
 *
 * Lost packets are retransmitted as in Linux: data after 200 ms and a round trip, with a doubled
 * delay for each later attempt, and a SYN after 1 s, 2 s and 4 s. Traffic therefore resumes only
 * some time after a cut is healed.
 */
export interface MemoryNetwork extends Pick<SimulatedNetwork, keyof SimulatedNetwork> {}

export function createMemoryNetwork(options: MemoryNetworkOptions): MemoryNetwork {
  return new SimulatedNetwork(options);
}

class SimulatedNetwork {
  readonly #clock: TestClock;
  readonly #random: Random;
  readonly #conditions: PathConditions;
  readonly #names: Path;
  readonly #machines = new Map<string, MemoryMachine>();
  readonly #paths = new Map<string, Path>();

  constructor({ clock, random, ...conditions }: MemoryNetworkOptions) {
    assertValid('the conditions', CONDITIONS, conditions);
    this.#clock = clock;
    this.#conditions = conditions;
    this.#random = random;
    this.#names = this.#path('', '');
  }

  /**
   * Creates a process on the host with this IP address. Call this again for another process, or
   * after a crash. The process receives its data through `clock`, so it receives nothing while that
   * clock is frozen.
   */
  host(address: string, clock: NodeClock = this.#clock.node()): Network {
    const machine = this.#machine(address);
    machine.isKnown = true;
    machine.isPowered = true;
    const process = new MemoryHost(machine, clock, {
      path: (from, to) => this.#path(from, to),
      machine: (at) => this.#machine(at),
    });
    machine.processes.add(process);
    return process;
  }

  /** Drops all packets between two hosts. Open connections stay, and new connections hang. */
  cut(a: string, b: string): void {
    this.cutOneWay(a, b);
    this.cutOneWay(b, a);
  }

  cutOneWay(from: string, to: string): void {
    // Connections within a machine need no network.
    if (from === to) return;
    const path = this.#path(from, to);
    path.setCut(true);
    this.#interrupt(path);
  }

  /** Ends the cuts between two hosts, or all cuts without arguments. */
  heal(a?: string, b?: string): void {
    if (a === undefined || b === undefined) {
      for (const path of this.#paths.values()) path.setCut(false);
      return;
    }
    this.#path(a, b).setCut(false);
    this.#path(b, a).setCut(false);
  }

  /** Holds back the packets on one path, preserving their order. */
  stall(from: string, to: string): void {
    const path = this.#path(from, to);
    path.setStalled(true);
    this.#interrupt(path);
  }

  /** Ends a stall. The packets that were held back are delivered. */
  resume(from: string, to: string): void {
    this.#path(from, to).setStalled(false);
  }

  /**
   * Sets the conditions of one path. If you omit `conditions`, the path returns to the network's
   * defaults.
   *
   * @throws SimulationError `invalid_argument` for an unknown name, or a value outside of its range
   */
  setConditions(from: string, to: string, conditions: PathConditions = this.#conditions): void {
    assertValid('the conditions', CONDITIONS, conditions);
    this.#path(from, to).setConditions({ ...this.#conditions, ...conditions });
  }

  /** Resets all connections between two hosts, as some firewalls do. */
  resetLinks(a: string, b: string): void {
    const [there, back] = [this.#path(a, b), this.#path(b, a)];
    for (const link of new Set([...this.#linksOf(there), ...this.#linksOf(back)])) {
      link.clock.deliver(() => link.receiveReset());
    }
  }

  /**
   * Limits the read speed of a host, for all its processes together. Needs a positive number; null
   * removes the limit.
   */
  slowReceiver(address: string, bytesPerSecond: number | null): void {
    if (bytesPerSecond !== null) assertValid('bytesPerSecond', BYTES_PER_SECOND, bytesPerSecond);
    this.#machine(address).pace = bytesPerSecond === null ? null : new ReadPace(bytesPerSecond);
  }

  /** Removes all cuts, stalls, conditions and speed limits. */
  restore(): void {
    this.heal();
    for (const path of this.#paths.values()) {
      path.setStalled(false);
      path.setConditions(this.#conditions);
    }
    for (const machine of this.#machines.values()) machine.pace = null;
  }

  /** Ends a process created by `host`. The kernel resets the process's connections. */
  kill(process: Network): void {
    if (!(process instanceof MemoryHost)) return;
    process.shutDown(true);
    process.machine.processes.delete(process);
  }

  /** Ends all processes of a host. The kernel resets their connections. */
  crash(address: string): void {
    this.#shutDown(this.#machine(address), true);
  }

  /**
   * Cuts the power of a host. No connection is reset, and new connections hang. A call of `host`
   * for the address restores the power.
   */
  vanish(address: string): void {
    const machine = this.#machine(address);
    this.#shutDown(machine, false);
    machine.isPowered = false;
    for (const path of this.#paths.values()) {
      if (path.from !== machine && path.to !== machine) continue;
      path.drop();
      this.#interrupt(path);
    }
  }

  /**
   * Gives a host another address. Its processes continue, and listen there. The open connections of
   * the host hang, and so do new connections to the former address, until a call of `host` gives
   * that address to another host. Cuts and conditions still apply to the old address, and do not
   * follow the host.
   *
   * @throws SimulationError `invalid_argument` for the address of a host with processes
   */
  changeAddress(from: string, to: string): void {
    if (from === to) return;
    if ((this.#machines.get(to)?.processes.size ?? 0) > 0) {
      throw new SimulationError('invalid_argument', `another machine has the address ${to}`);
    }
    const machine = this.#machine(from);
    this.#abandonPaths(from);
    this.#abandonPaths(to);
    this.#machines.delete(from);
    const former = this.#machine(from);
    former.isKnown = machine.isKnown;
    former.isPowered = false;
    machine.address = to;
    this.#machines.set(to, machine);
  }

  /** The number of connections that the host's running processes have open. */
  linkCount(address: string): number {
    return this.#machines.get(address)?.links.length ?? 0;
  }

  /**
   * Creates a resolver for the names in `hosts`. Later changes to that object take effect, like
   * changes in DNS.
   */
  resolver(
    hosts: Readonly<Record<string, readonly string[]>>,
    clock: NodeClock = this.#clock.node(),
  ): Resolver {
    return {
      resolve: (host, done) => {
        let isWanted = true;
        const answer = () => isWanted && done(lookUp(hosts, host));
        clock.deliver(answer, isIP(host) ? 0 : this.#names.latencyMs());
        return () => {
          isWanted = false;
        };
      },
    };
  }

  #path(from: string, to: string): Path {
    const key = `${from}>${to}`;
    const known = this.#paths.get(key);
    if (known) return known;
    const path = new Path(this.#machine(from), this.#machine(to), this.#clock, this.#random);
    path.setConditions(this.#conditions);
    this.#paths.set(key, path);
    return path;
  }

  #machine(address: string): MemoryMachine {
    const known = this.#machines.get(address);
    if (known) return known;
    const machine = new MemoryMachine(address);
    this.#machines.set(address, machine);
    return machine;
  }

  #shutDown(machine: MemoryMachine, reset: boolean): void {
    for (const process of machine.processes) process.shutDown(reset);
    machine.processes.clear();
  }

  /**
   * Cuts and discards all paths to and from an address. Existing connections over them hang
   * forever, and later connections get new paths.
   */
  #abandonPaths(address: string): void {
    for (const [key, path] of this.#paths) {
      if (path.from.address !== address && path.to.address !== address) continue;
      path.setCut(true);
      this.#interrupt(path);
      this.#paths.delete(key);
    }
  }

  #interrupt(path: Path): void {
    for (const pipe of this.#linksOf(path).flatMap((link) => link.pipesOver(path)))
      pipe.interrupt();
  }

  /** The links over a path, on both sides. */
  #linksOf(path: Path): readonly MemoryLink[] {
    const ends = [path.from, path.to].flatMap(({ address }) => this.#machine(address).links);
    return ends.filter((link) => link.pipesOver(path).length > 0);
  }
}

/** IP addresses and `localhost` need no entry. */
function lookUp(hosts: Readonly<Record<string, readonly string[]>>, host: string): Resolved {
  if (isIP(host)) return { ok: true, addresses: [host] };
  const addresses = hosts[host] ?? (host === 'localhost' ? ['127.0.0.1'] : []);
  if (addresses.length > 0) return { ok: true, addresses: [...addresses] };
  return { ok: false, error: systemError('ENOTFOUND', `getaddrinfo ENOTFOUND ${host}`) };
}
