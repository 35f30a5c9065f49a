/** The machines of a simulation with their nodes, the network, and all faults. */
import { parseConfig } from '../../api/config/config.ts';
import { TestClock } from '../clock/clock.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import { seededRandom } from '../clock/random.ts';
import {
  ADDRESSES,
  BYTES_PER_SECOND,
  CALLBACK,
  CONDITIONS,
  HOST,
  KILL,
  ONE_WAY,
  OWN_ADDRESS,
  SHIFT,
  START,
} from '../clock/simulation-schema.ts';
import { createMemoryNetwork, type MemoryNetwork } from '../network/memory-network.ts';
import type { PathConditions } from '../network/memory-path.ts';
import { MachineSet } from './machine-set.ts';
import { type MachineHost, SimulatedMachine } from './simulated-machine.ts';
import type { NodeNames, SimulatedNode } from './simulated-node.ts';
import { SimulatedStore } from './simulated-store.ts';
import type { SimulationOptions, StartOptions } from './simulation-options.ts';
import { machineSetups } from './simulation-plan.ts';
import { SimulationRecord } from './simulation-record.ts';

const MAX_TRACE_LINES = 100_000;

export interface CutOptions {
  /** Affects only packets from the nodes `some` to the nodes `others`. Default false. */
  readonly oneWay?: boolean;
}

/**
 * Nodes, network and faults of a simulation. Methods with names of nodes throw a `SimulationError`:
 * `unknown_node`, or `invalid_argument` for an unknown option or a value outside of its range.
 */
export class SimulatedWorld {
  readonly seed: number;
  readonly clock: TestClock;
  readonly network: MemoryNetwork;
  /** The simulated store. Pass it as the option `store` of `entities` on all nodes. */
  readonly store: SimulatedStore;
  readonly nodes: readonly SimulatedNode[];
  protected readonly machines: MachineSet;
  /**
   * A `WeakMap`, because each process has its own clock, which is discarded when the process ends.
   */
  readonly #machinesByClock = new WeakMap<NodeClock, SimulatedMachine>();
  readonly #hosts: Record<string, readonly string[]>;
  protected readonly record: SimulationRecord;
  /** True after an event that may have changed connections. */
  protected hasMoved = true;

  constructor(options: SimulationOptions) {
    const setups = machineSetups(options);
    this.seed = options.seed ?? 1;
    const random = seededRandom(this.seed).fork('simulation');
    const { maxEventsPerMoment } = options;
    this.clock = new TestClock(maxEventsPerMoment === undefined ? {} : { maxEventsPerMoment });
    this.network = createMemoryNetwork({
      ...options.network,
      clock: this.clock,
      random: random.fork('network'),
    });
    const { maxTraceLines = MAX_TRACE_LINES } = options;
    this.record = new SimulationRecord(this.clock, this.seed, maxTraceLines);
    const own = setups.map(({ name, address }) => [name, [address]] as const);
    this.#hosts = { ...Object.fromEntries(own), ...options.hosts };
    const host: MachineHost = {
      random,
      network: this.network,
      hosts: this.#hosts,
      clock: this.clock,
      record: this.record,
      isOnlyNode: setups.length === 1,
      store: () => this.store,
      replacements: (machine, defaults) =>
        this.#guard(`ports of ${machine.name}`, () => options.ports?.(machine, defaults) ?? {}),
      processCreated: (machine) => this.#onProcessCreated(machine, options),
      connectivityChanged: () => {
        this.hasMoved = true;
      },
    };
    const machines = setups.map((setup) => new SimulatedMachine(setup, host));
    this.nodes = machines;
    this.machines = new MachineSet(machines, this.record);
    const environment = {
      clock: this.clock,
      random: random.fork('store'),
      record: this.record,
      namesOf: (names: NodeNames = this.machines.names) =>
        this.machines.select(names).map(({ name }) => name),
    };
    this.store = new SimulatedStore(environment, options.store);
    this.clock.onEvent((clock) => {
      this.record.event((clock && this.#machinesByClock.get(clock)?.number) ?? 0);
    });
  }

  /** The simulated node of this name. */
  node(name: string): SimulatedNode {
    return this.machines.get(name);
  }

  /**
   * Calls `watch` after every event of the clock, until the returned function is called. `node` is
   * null for events of the network. An error in `watch` stops the simulation.
   */
  onEvent(watch: (node: SimulatedNode | null) => void): () => void {
    this.record.check('the watcher', CALLBACK, watch);
    return this.clock.onEvent((clock) => {
      const node = (clock && this.#machinesByClock.get(clock)) ?? null;
      this.#guard('a watcher (onEvent)', () => watch(node));
    });
  }

  // ---- nodes ----------------------------------------------------------------------------------

  /**
   * Starts stopped nodes, by default all. The nodes start only when you advance the clock. A
   * stopping or frozen node starts as soon as possible. A killed node gets a new process.
   *
   * @throws SimulationError `invalid_argument` for options given to a running node
   * @throws InvalidClusterConfigError for an invalid configuration
   */
  start(names: NodeNames = this.machines.names, options: StartOptions = {}): void {
    this.record.check('the options', START, options);
    const address = options.address?.toLowerCase();
    const own = address === undefined ? options : { ...options, address };
    const machines = this.machines.select(names);
    for (const machine of machines) this.record.refuse(machine.startProblem(own));
    for (const machine of machines) parseConfig(machine.configFor(own), { allowPortZero: false });
    for (const machine of machines) {
      this.record.note(machine.name, `start ${JSON.stringify({ address })}`);
      this.#guard(`a callback of ${machine.name}`, () => machine.start(own));
    }
    this.#settle();
  }

  /** Stops nodes, by default all. Their simulated processes keep running. */
  stop(names: NodeNames = this.machines.names): void {
    this.#do(names, 'stop', (machine) => machine.stop());
  }

  /**
   * Kills the processes of nodes, like SIGKILL. The simulated operating system resets all their
   * connections. With `power: false` the hosts lose their power, and no connection is reset.
   */
  kill(names: NodeNames, options: { readonly power?: boolean } = {}): void {
    this.record.check('the options', KILL, options);
    const { power = true } = options;
    // A machine without power loses all its processes.
    const dying = power ? names : this.machines.atSameAddresses(names);
    this.#do(dying, `kill ${power ? '' : 'without power'}`, (machine) => machine.kill(power));
  }

  /**
   * Freezes processes, like SIGSTOP. The operating systems of their hosts keep running, so
   * connections stay open.
   */
  freeze(names: NodeNames): void {
    this.#do(names, 'freeze', (machine) => machine.freeze());
  }

  /** Continues frozen processes, like SIGCONT. Default: all. */
  thaw(names: NodeNames = this.machines.names): void {
    this.#do(names, 'thaw', (machine) => machine.thaw());
  }

  /**
   * Shifts the wall clock of hosts by a finite number of ms. Processes that start later on these
   * hosts have the same offset.
   */
  jumpWall(names: NodeNames, byMs: number): void {
    this.record.check('byMs', SHIFT, byMs);
    this.#do(names, `jumpWall ${byMs}`, (machine) => machine.jumpWall(byMs));
  }

  // ---- network: affects whole machines, by their current addresses ----------------------------

  /** Drops all packets between `some` and `others`. Open connections stay; new connections hang. */
  cut(some: NodeNames, others: NodeNames, options: CutOptions = {}): void {
    const paths = this.#directions(some, others, options);
    this.record.note('network', `cut ${some} ${others} ${JSON.stringify(options)}`);
    for (const [from, to] of paths) this.network.cutOneWay(from, to);
  }

  /** Ends the cuts between the nodes `some` and `others`, or all cuts without arguments. */
  heal(some?: NodeNames, others: NodeNames = this.machines.names): void {
    const pairs = some === undefined ? [] : this.machines.pairs(some, others);
    this.record.note('network', `heal ${some ?? ''} ${some === undefined ? '' : others}`);
    if (some === undefined) return this.network.heal();
    for (const [a, b] of pairs) this.network.heal(a, b);
  }

  /**
   * Gives the host of a node another address while its processes run, like a new DHCP lease. The
   * node keeps its id until its next start. Its name resolves to the new address, open connections
   * hang, and nothing answers at the former address.
   *
   * @throws SimulationError `invalid_argument` for the address of another host with processes
   */
  changeAddress(name: string, address: string): void {
    this.record.check('the address', OWN_ADDRESS, address);
    const to = address.toLowerCase();
    const from = this.machines.get(name).address;
    const machines = this.machines.select(this.machines.atSameAddresses(name));
    const owner = this.nodes.find(({ address: at, status }) => at === to && status !== 'off');
    const isTaken = owner !== undefined && from !== to;
    this.record.refuse(isTaken ? `${owner.name} has the address ${to}` : null);
    this.record.note(name, `changeAddress ${to}`);
    this.network.changeAddress(from, to);
    for (const machine of machines) {
      machine.address = to;
      this.#hosts[machine.name] = [to];
    }
    this.#settle();
  }

  /**
   * Sets the addresses of a host name. A node's name always resolves to its current address,
   * without this call.
   */
  setAddresses(host: string, addresses: readonly string[]): void {
    this.record.check('the host', HOST, host);
    this.record.check('the addresses', ADDRESSES, addresses);
    this.record.note('network', `addresses ${host} ${addresses}`);
    this.#hosts[host] = addresses;
  }

  /** Holds all packets between `some` and `others` until `resume`. They then arrive in a burst. */
  stall(some: NodeNames, others: NodeNames, options: CutOptions = {}): void {
    const paths = this.#directions(some, others, options);
    this.record.note('network', `stall ${some} ${others} ${JSON.stringify(options)}`);
    for (const [from, to] of paths) this.network.stall(from, to);
  }

  /** Ends a `stall`, and delivers the packets that it has held. Default: between all nodes. */
  resume(some: NodeNames = this.machines.names, others: NodeNames = this.machines.names): void {
    const paths = this.#directions(some, others);
    this.record.note('network', `resume ${some} ${others}`);
    for (const [from, to] of paths) this.network.resume(from, to);
  }

  /**
   * Sets the network conditions, such as latency and loss, between the nodes `some` and the nodes
   * `others`. Missing values come from the option `network` of the simulation.
   */
  degrade(
    conditions: PathConditions,
    some: NodeNames = this.machines.names,
    others: NodeNames = this.machines.names,
    options: CutOptions = {},
  ): void {
    this.record.check('the conditions', CONDITIONS, conditions);
    const paths = this.#directions(some, others, options);
    const text = JSON.stringify([conditions, options]);
    this.record.note('network', `degrade ${some} ${others} ${text}`);
    for (const [from, to] of paths) this.network.setConditions(from, to, conditions);
  }

  /**
   * Limits the read speed of hosts, for all connections of a host together. Needs a positive
   * number; null removes the limit.
   */
  slowReceiver(names: NodeNames, bytesPerSecond: number | null): void {
    if (bytesPerSecond !== null)
      this.record.check('bytesPerSecond', BYTES_PER_SECOND, bytesPerSecond);
    this.#do(names, `slowReceiver ${bytesPerSecond}`, ({ address }) =>
      this.network.slowReceiver(address, bytesPerSecond),
    );
  }

  /** Resets all connections between the nodes `some` and `others`, as some firewalls do. */
  resetLinks(some: NodeNames, others: NodeNames): void {
    const pairs = this.machines.pairs(some, others);
    this.record.note('network', `resetLinks ${some} ${others}`);
    for (const [a, b] of pairs) this.network.resetLinks(a, b);
  }

  /** Removes all cuts, stalls, conditions and speed limits, including those of the store. */
  restore(): void {
    this.record.note('network', 'restore');
    this.network.restore();
    this.store.restore();
  }

  #directions(some: NodeNames, others: NodeNames, options: CutOptions = {}) {
    this.record.check('the options', ONE_WAY, options);
    const { oneWay = false } = options;
    const there = this.machines.pairs(some, others);
    return oneWay ? there : [...there, ...there.map(([from, to]) => [to, from] as const)];
  }

  #onProcessCreated(machine: SimulatedMachine, options: SimulationOptions): void {
    this.#machinesByClock.set(machine.clock, machine);
    if (!this.#hosts[machine.name]?.includes(machine.address)) {
      this.#hosts[machine.name] = [machine.address];
    }
    this.record.watch(machine.name, machine.cluster);
    // Treat every cluster event as a possible change of connections. Finding out whether it is one
    // would cost more than a needless convergence check.
    machine.cluster.events$.subscribe(() => {
      this.hasMoved = true;
    });
    this.#guard(`onStart of ${machine.name}`, () => options.onStart?.(machine));
  }

  #do(names: NodeNames, what: string, how: (machine: SimulatedMachine) => void): void {
    for (const machine of this.machines.select(names)) {
      this.record.note(machine.name, what);
      this.#guard(`a callback of ${machine.name}`, () => how(machine));
    }
    this.#settle();
  }

  #settle(): void {
    this.#guard('a callback', () => this.clock.settle());
  }

  /**
   * Runs code that may call the user's callbacks, and reports an exception as a failure of `who`.
   */
  #guard<T>(who: string, run: () => T): T {
    return this.record.guard(() => who, run);
  }
}
