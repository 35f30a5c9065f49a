/** A simulated machine with its current process. Implements `SimulatedNode`. */
import { Actors } from '../../actors/actors.ts';
import { LocalCluster } from '../../api/cluster.ts';
import type { ClusterPorts } from '../../api/config/cluster-ports.ts';
import type { ClusterConfig } from '../../api/config/config.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { WorkLine } from '../../load/work-line.ts';
import { NodeId } from '../../membership/node-id.ts';
import type { ClusterStore, Network } from '../../ports.ts';
import { createCounters } from '../../system/counters.ts';
import { noFaults } from '../../system/faults.ts';
import type { TestClock } from '../clock/clock.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import type { SeededRandom } from '../clock/random.ts';
import type { MemoryNetwork } from '../network/memory-network.ts';
import { simulatedKeys } from './simulated-keys.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { SimulatedConfig, StartOptions } from './simulation-options.ts';
import type { SimulationRecord } from './simulation-record.ts';

/** What the simulation provides to each of its machines. */
export interface MachineHost {
  readonly random: SeededRandom;
  readonly network: MemoryNetwork;
  /** Resolves all host names, including the names of nodes. */
  readonly hosts: Readonly<Record<string, readonly string[]>>;
  readonly clock: TestClock;
  readonly record: SimulationRecord;
  readonly isOnlyNode: boolean;
  store(): ClusterStore;
  /** The dependencies replaced by the option `ports` of the simulation. */
  replacements(machine: SimulatedMachine, defaults: ClusterPorts): Partial<ClusterPorts>;
  /** Called for a new process, before its node starts. */
  processCreated(machine: SimulatedMachine): void;
  /** Called when the node may have gained or lost connections. */
  connectivityChanged(): void;
}

interface SimulatedRun {
  /** Null during the creation of the process. */
  cluster: LocalCluster | null;
  readonly clock: NodeClock;
  readonly random: SeededRandom;
  readonly network: Network;
}

export interface MachineSetup {
  /** Counted from 1. */
  readonly number: number;
  readonly name: string;
  readonly address: string;
  readonly seeds: readonly string[];
  readonly config: SimulatedConfig;
}

export class SimulatedMachine implements SimulatedNode {
  readonly name: string;
  readonly number: number;
  readonly #setup: MachineSetup;
  readonly #host: MachineHost;
  #address: string;
  #runCount = 0;
  #startError: unknown = null;
  /** True if the node was asked to stop, but first has to thaw or to hand over its entities. */
  #isLeaving = false;
  /** The address at the last start. The id of a node stays when the address changes. */
  #startAddress: string;
  #run: SimulatedRun | null = null;
  #wallOffsetMs = 0;
  /** Number of starts and stops. A late failure of an earlier start must not set `startError`. */
  #attempt = 0;
  /** The options of a start that is postponed until the node has stopped or thawed. */
  #pendingStart: StartOptions | null = null;
  #config: SimulatedConfig;

  constructor(setup: MachineSetup, host: MachineHost) {
    this.name = setup.name;
    this.number = setup.number;
    this.#setup = setup;
    this.#config = setup.config;
    this.#address = setup.address;
    this.#startAddress = setup.address;
    this.#host = host;
  }

  get address(): string {
    return this.#address;
  }

  set address(address: string) {
    this.#address = address;
  }

  get lives(): number {
    return this.#runCount;
  }

  get startError(): unknown {
    return this.#startError;
  }

  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** The configuration of the last start, or of a waiting start. */
  get config(): SimulatedConfig {
    return this.#pendingStart ? this.configFor(this.#pendingStart) : this.#config;
  }

  get id(): NodeId {
    const { advertiseHost, advertisePort, port } = this.#config;
    const announced = advertisePort ?? port ?? CLUSTER_DEFAULTS.PORT;
    return NodeId.create(this.name, advertiseHost ?? this.#startAddress, announced);
  }

  get status(): SimulatedNode['status'] {
    return this.#run?.cluster?.getStatus() ?? 'off';
  }

  get isFrozen(): boolean {
    return this.#run?.clock.frozen ?? false;
  }

  /**
   * Whether `waitForConvergence` waits for this node: it is not frozen, and it is running, is
   * starting or has failed to start.
   */
  get isExpected(): boolean {
    if (this.isFrozen) return false;
    return this.#pendingStart !== null || this.#startError !== null || this.#isUp;
  }

  get cluster(): LocalCluster {
    return this.#run?.cluster ?? this.#throwNoProcess();
  }

  get clock(): NodeClock {
    return this.#run?.clock ?? this.#throwNoProcess();
  }

  get random(): SeededRandom {
    return this.#run?.random ?? this.#throwNoProcess();
  }

  get timerCount(): number {
    return this.#run?.clock.pending ?? 0;
  }

  get linkCount(): number {
    return this.#host.network.linkCount(this.#address);
  }

  /** The node's configuration after a start with these options. */
  configFor(options: StartOptions): ClusterConfig {
    const { address = this.#address } = options;
    const { seeds, config } = this.#setup;
    const whole = { ...config, ...options.config, nodeName: this.name, host: address, seeds };
    return withLinksThrough(this.#host.store(), whole);
  }

  /** The reason to refuse a start with these options; null for a valid start. */
  startProblem(options: StartOptions): string | null {
    const isAnyGiven = Object.values(options).some((value) => value !== undefined);
    if (!this.#isUp || !isAnyGiven) return null;
    return `${this.name} is ${this.status}: stop or kill it to start it with other options`;
  }

  start(options: StartOptions): void {
    this.#pendingStart = null;
    if (this.#isUp) return;
    if (this.isFrozen || this.#isLeaving || this.status === 'stopping')
      this.#pendingStart = options;
    else this.#startNode(options);
  }

  stop(): void {
    this.#pendingStart = null;
    this.#startError = null;
    this.#attempt += 1;
    const run = this.#run;
    if (!run) return;
    // A stop behaves like a signal: a frozen process handles it only after the thaw.
    if (!run.clock.frozen) this.#stopNode(run);
    else if (!this.#isLeaving) {
      this.#isLeaving = true;
      run.clock.deliver(() => this.#stopAfterThaw(run));
    }
  }

  kill(power: boolean): void {
    const run = this.#run;
    if (!run) return;
    this.#pendingStart = null;
    this.#isLeaving = false;
    this.#wallOffsetMs = run.clock.wallOffsetMs;
    run.clock.stop();
    this.#run = null;
    this.#startError = null;
    if (power) this.#host.network.kill(run.network);
    else this.#host.network.vanish(this.#address);
    this.#host.connectivityChanged();
  }

  freeze(): void {
    this.#run?.clock.freeze();
    this.#host.connectivityChanged();
  }

  thaw(): void {
    this.#run?.clock.thaw();
    this.#startIfPending();
    this.#host.connectivityChanged();
  }

  /** Thaws the process, which must not report the skipped time as a blocked event loop. */
  endSkip(): void {
    if (this.#run) this.#run.clock.skippedUntilMs = this.#run.clock.now();
    this.thaw();
  }

  /** Shifts the machine's wall clock. Later processes on the machine keep the offset. */
  jumpWall(byMs: number): void {
    if (this.#run) this.#run.clock.jumpWall(byMs);
    else this.#wallOffsetMs += byMs;
  }

  #throwNoProcess(): never {
    throw this.#host.record.error('no_process', `${this.name} has no process: it is off`);
  }

  #startNode(options: StartOptions): void {
    const moves = options.address !== undefined && options.address !== this.#address;
    // A process cannot change its network, so a new address needs a new process.
    if (moves) this.kill(true);
    this.#address = options.address ?? this.#address;
    this.#startAddress = this.#address;
    const config = this.configFor(options);
    this.#config = config;
    const run = this.#run ?? this.#createRun(options);
    const { wallOffsetMs = run.clock.wallOffsetMs } = options;
    run.clock.jumpWall(wallOffsetMs - run.clock.wallOffsetMs);
    this.#startError = null;
    this.#attempt += 1;
    const attempt = this.#attempt;
    this.cluster.start(config).catch((error: unknown) => {
      if (this.#run === run && this.#attempt === attempt) this.#startError = error;
    });
  }

  #createRun(options: StartOptions): SimulatedRun {
    this.#runCount += 1;
    const clock = this.#host.clock.node(options.wallOffsetMs ?? this.#wallOffsetMs, this.name);
    const source = this.#host.random.fork(`${this.name}, life ${this.#runCount}`);
    const network = this.#host.network.host(this.#address, clock);
    const run: SimulatedRun = { cluster: null, clock, random: source.fork('user'), network };
    this.#run = run;
    try {
      this.#createCluster(run, source);
      return run;
    } catch (error) {
      // The process exits, as a program does that throws before it starts its node.
      this.kill(true);
      throw error;
    }
  }

  #createCluster(run: SimulatedRun, source: SeededRandom): void {
    const defaults = this.#ports(run, source);
    const ports = { ...defaults, ...this.#host.replacements(this, defaults) };
    // The line must use the node's clock, also if a test has replaced that.
    const line = ports.clock === defaults.clock ? ports.line : new WorkLine(ports.clock);
    const cluster = new LocalCluster({ ...ports, line });
    run.cluster = cluster;
    cluster.onStatusChange((status) => {
      this.#isLeaving = false;
      this.#host.connectivityChanged();
      if (status === 'stopped' && this.#pendingStart)
        run.clock.deliver(() => this.#startIfPending());
    });
    this.#host.processCreated(this);
  }

  #stopNode({ cluster }: SimulatedRun): void {
    void cluster?.stop();
    this.#isLeaving = this.status === 'running';
  }

  #stopAfterThaw(run: SimulatedRun): void {
    this.#stopNode(run);
    // A stopped node reports no further change of status, so the waiting start begins here.
    this.#startIfPending();
  }

  /** True for a running or starting node without a pending stop. */
  get #isUp(): boolean {
    return !this.#isLeaving && (this.status === 'starting' || this.status === 'running');
  }

  #startIfPending(): void {
    if (this.#pendingStart) this.start(this.#pendingStart);
  }

  #ports({ clock, network }: SimulatedRun, source: SeededRandom): ClusterPorts {
    return {
      actors: new Actors(),
      clock,
      line: new WorkLine(clock),
      random: source,
      keys: simulatedKeys(source.fork('keys')),
      resolver: this.#host.network.resolver(this.#host.hosts, clock),
      network,
      counters: createCounters(),
      faults: noFaults,
      advertise: ({ advertiseHost, host }, done) => done(advertiseHost ?? host),
      warn: (message, code) => this.#host.record.note(this.name, `warning ${code} ${message}`),
      allowPortZero: true,
      isOnlyNode: this.#host.isOnlyNode,
      storeOfKinds: this.#host.store(),
    };
  }
}

/** A simulated node with the option `links` uses the store of its simulation. */
export function withLinksThrough(store: ClusterStore, config: ClusterConfig) {
  return (config.links ?? 'tcp') === 'tcp' ? config : { store, ...config };
}
