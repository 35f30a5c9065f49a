/** The options of a simulation. */
import type { ClusterPorts } from '../../api/config/cluster-ports.ts';
import type { ClusterConfig } from '../../api/config/config.ts';
import type { MemoryNetworkOptions } from '../network/memory-network.ts';
import type { SimulatedNode } from './simulated-node.ts';
import type { StoreConditions } from './simulated-store.ts';

/**
 * The configuration of a simulated node. The simulation sets the options `nodeName`, `host` and
 * `seeds` itself. `tls` is refused, as simulated connections are not encrypted.
 */
export type SimulatedConfig = Partial<Omit<ClusterConfig, 'nodeName' | 'host' | 'seeds'>>;

export interface SimulatedNodeOptions {
  /** The unique name of the node. */
  readonly name: string;
  /**
   * The IP address of the host. Nodes at one address need different ports. Default: 10.0.0.1 for
   * the first node, 10.0.0.2 for the second, and so on.
   */
  readonly address?: string;
  /**
   * Names of nodes, or addresses as in `ClusterConfig.seeds`. Default: the first node, and no seed
   * for the first node itself.
   *
   * A node's name alone stands for the address that the node had at first. With a port, as in
   * `n1:4369`, the name is resolved at every connection attempt, so it still works after the node's
   * address has changed.
   */
  readonly seeds?: readonly string[];
  /** Overrides the configuration of the simulation. */
  readonly config?: SimulatedConfig;
}

export interface SimulationOptions {
  /** Determines all random values. Any finite number. Default 1. */
  readonly seed?: number;
  /** The number of nodes (`n1`, `n2`, ...) or a list of nodes. From 1 to 10,000. Default 3. */
  readonly nodes?: number | readonly SimulatedNodeOptions[];
  /** Options of `Cluster.start` for all nodes. The `config` of a single node overrides them. */
  readonly config?: SimulatedConfig;
  /** The delays and losses of all paths between the nodes, from the start. */
  readonly network?: Omit<MemoryNetworkOptions, 'clock' | 'random'>;
  /**
   * The latency and losses of requests from the nodes to the simulated store, and of its replies.
   */
  readonly store?: StoreConditions;
  /** Addresses of other host names. `setAddresses` changes these addresses. */
  readonly hosts?: Readonly<Record<string, readonly string[]>>;
  /** Called before each new process starts its node. Attach your code to `node.cluster` here. */
  readonly onStart?: (node: SimulatedNode) => void;
  /**
   * Replaces dependencies of a new process, such as its clock. `defaults` contains the dependencies
   * that would otherwise be used.
   */
  readonly ports?: (node: SimulatedNode, defaults: ClusterPorts) => Partial<ClusterPorts>;
  /** Number of lines kept in the trace, at least 1. Default 100,000. */
  readonly maxTraceLines?: number;
  /**
   * Limit on events at one virtual moment (see `TestClockOptions`). At least 1. Default 100,000.
   */
  readonly maxEventsPerMoment?: number;
}

/** Options of one start, for a stopped node. */
export interface StartOptions {
  /** The new IP address of the host, for this start and all later starts. */
  readonly address?: string;
  /** Overrides the node's configuration for this start only. */
  readonly config?: SimulatedConfig;
  /** Offset of the host's wall clock from the simulation's, in ms. Default: unchanged. */
  readonly wallOffsetMs?: number;
}
