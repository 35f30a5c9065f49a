/**
 * Machines in a network of their own, each with one address. Tests can drop, refuse and redirect
 * packets: `const [a, b] = (await Lab.open(2)).hosts`.
 */
import { onTestFinished } from 'vitest';
import type { ClusterConfig } from '../../src/index.ts';
import { ChildNode, type Started, type WhenOver } from './child-node.ts';
import { HostsFile } from './hosts-file.ts';
import { addNamespaces, deleteNamespace, ip, run, sweepNamespaces } from './network-namespace.ts';
import { addNetem, hasNetem, Relay, type Weather } from './relay.ts';

/** An address range for documentation. An escaped packet would reach no machine. */
const NETWORK = '192.0.2';
const DEVICE = 'eth0';
export const PORT = 4369;

export interface Host {
  readonly namespace: string;
  readonly address: string;
  /** Host names for the programs on this host. */
  readonly names: HostsFile;
}

export interface LabOptions {
  /** Delays and losses of packets. Default: all packets arrive immediately. */
  readonly weather?: Weather;
  readonly whenOver?: WhenOver;
}

export class Lab {
  readonly hosts: readonly Host[];
  readonly #hub: string;
  readonly #whenOver: WhenOver;
  #relay: Relay | null = null;
  /** Describes the mechanism that delays and drops packets, for printed reports. */
  means = 'nothing: all packets arrive at once';

  private constructor(size: number, whenOver: WhenOver) {
    const labels = Array.from({ length: size }, (_, index) => `n${index + 1}`);
    const [hub = '', ...names] = addNamespaces(['hub', ...labels]);
    this.#hub = hub;
    this.#whenOver = whenOver;
    this.hosts = names.map((namespace, index) => ({
      namespace,
      address: `${NETWORK}.${index + 1}`,
      names: new HostsFile(namespace),
    }));
  }

  static async open(size: number, options: LabOptions = {}): Promise<Lab> {
    const { weather, whenOver = onTestFinished } = options;
    sweepNamespaces();
    const lab = new Lab(size, whenOver);
    whenOver(() => lab.#close());
    if (weather && !hasNetem(lab.#hub)) {
      lab.means = 'a relay of packets between TUN devices';
      lab.#relay = await Relay.start(lab.#hub, lab.hosts, DEVICE, weather);
    } else {
      lab.#plugIn();
    }
    for (const { namespace, address } of lab.hosts) {
      const lines = ['link set lo up', `addr add ${address}/24 dev ${DEVICE}`];
      ip([...lines, `link set ${DEVICE} up`], namespace);
    }
    if (weather && !lab.#relay) {
      lab.means = 'netem';
      for (const { namespace } of lab.hosts) addNetem(namespace, DEVICE, weather);
    }
    return lab;
  }

  /** Starts a node on this host, known by the host's address. */
  start(host: Host, config: ClusterConfig): Promise<ChildNode & { readonly started: Started }> {
    const here = { host: host.address, port: PORT, ...config };
    return ChildNode.start(here, this.#whenOver, host.namespace);
  }

  /**
   * Starts a node on each of the first hosts, named n1, n2 and so on, with the first node as the
   * seed.
   */
  async startAll(
    config: Partial<ClusterConfig>,
    count = this.hosts.length,
  ): Promise<readonly ChildNode[]> {
    const [first, ...others] = await Promise.all(
      this.hosts.slice(0, count).map(async (host, index) => {
        const nodeName = `n${index + 1}`;
        const node = await ChildNode.boot(nodeName, this.#whenOver, host.namespace);
        const seeds = [`${this.hosts[0]?.address}:${PORT}`];
        const start = () =>
          node.start({ host: host.address, port: PORT, nodeName, seeds, ...config });
        return { node, start };
      }),
    );
    // Starts the seed first, because nodes that started before it would lose time in reconnect
    // delays.
    await first?.start();
    await Promise.all(others.map(({ start }) => start()));
    return [first, ...others].flatMap((each) => each?.node ?? []);
  }

  /** Drops all packets between two hosts. */
  cut(a: Host, b: Host): void {
    this.part([a], [b]);
  }

  /** Drops all packets between two groups of hosts. */
  part(some: readonly Host[], others: readonly Host[]): void {
    this.#drop(some, others);
    this.#drop(others, some);
  }

  /** Drops all packets from `from` to `to`. */
  cutOneWay(from: Host, to: Host): void {
    this.#drop([from], [to]);
  }

  /** Drops all packets of this host, in both directions. */
  dropAll(host: Host): void {
    this.part([host], this.#allBut(host));
  }

  /** Rejects packets from `from` to `to` with a reset. */
  rejectWithReset(from: Host, to: Host): void {
    filter(to, [`-A INPUT -s ${from.address} -p tcp -j REJECT --reject-with tcp-reset`]);
  }

  /** Redirects connections from `from` to `to` to the host `actual`. */
  redirect(from: Host, to: Host, actual: Host): void {
    filter(from, [`-A OUTPUT -d ${to.address} -p tcp -j DNAT --to ${actual.address}`], 'nat');
  }

  /** Removes all rules. */
  heal(): void {
    for (const host of this.hosts) {
      filter(host, ['-F INPUT']);
      filter(host, ['-F OUTPUT'], 'nat');
    }
  }

  /** Starts to count the connection attempts of each host. */
  countDials(): void {
    for (const host of this.hosts) {
      const to = this.#allBut(host).map(({ address }) => address);
      filter(host, ['-F OUTPUT', ...to.map((address) => `-A OUTPUT -d ${address} -p tcp --syn`)]);
    }
  }

  /** Number of connection attempts from one host to another since `countDials`. */
  dials(from: Host, to: Host): number {
    const table = inside(from, 'iptables', ['-L', 'OUTPUT', '-v', '-x', '-n']);
    const row = table.split('\n').find((line) => line.includes(` ${to.address} `));
    return Number(row?.trim().split(/\s+/)[0] ?? Number.NaN);
  }

  /** Connections between a host and an address in the host's kernel, in any state. */
  sockets(host: Host, address: string): readonly string[] {
    const lines = inside(host, 'ss', ['-tanH', 'dst', address]).split('\n');
    return lines.filter((line) => line !== '');
  }

  /** Limits the bandwidth of all packets sent by this host. */
  narrow(host: Host, bitsPerSecond: number): void {
    const shape = `tbf rate ${bitsPerSecond}bit burst 4kb latency 200ms`;
    inside(host, 'tc', ['qdisc', 'add', 'dev', DEVICE, 'root', ...shape.split(' ')]);
  }

  #allBut(host: Host): readonly Host[] {
    return this.hosts.filter((other) => other !== host);
  }

  #drop(from: readonly Host[], to: readonly Host[]): void {
    const rules = from.map(({ address }) => `-A INPUT -s ${address} -j DROP`);
    for (const host of to) filter(host, rules);
  }

  /** Connects each host with a switch. */
  #plugIn(): void {
    const cables = this.hosts.flatMap(({ namespace }, index) => [
      `link add p${index} type veth peer name ${DEVICE} netns ${namespace}`,
      `link set p${index} master br0 up`,
    ]);
    ip(['link add br0 type bridge', 'link set br0 up', ...cables], this.#hub);
  }

  async #close(): Promise<void> {
    await this.#relay?.stop();
    for (const { namespace, names } of this.hosts) {
      names.remove();
      deleteNamespace(namespace);
    }
    deleteNamespace(this.#hub);
  }
}

/** Changes the packet filter of one host atomically. */
function filter(host: Host, rules: readonly string[], table = 'filter'): void {
  const input = [`*${table}`, ...rules, 'COMMIT', ''].join('\n');
  inside(host, 'iptables-restore', ['--noflush'], input);
}

function inside(host: Host, program: string, args: readonly string[], input?: string): string {
  return run('ip', ['netns', 'exec', host.namespace, program, ...args], input);
}
