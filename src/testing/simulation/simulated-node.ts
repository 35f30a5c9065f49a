import type { LocalCluster } from '../../api/cluster.ts';
import type { NodeId } from '../../membership/node-id.ts';
import type { ClusterStatus } from '../../membership/node-info.ts';
import type { NodeClock } from '../clock/node-clock.ts';
import type { SeededRandom } from '../clock/random.ts';

/** The name of one node, or a list of names. */
export type NodeNames = string | readonly string[];

/** A simulated host with its current process and node. */
export interface SimulatedNode {
  readonly name: string;
  /** The current IP address of the host. */
  readonly address: string;
  readonly id: NodeId;
  /** The status of the node. `off`: no process was started, or the last process was killed. */
  readonly status: ClusterStatus | 'off';
  readonly isFrozen: boolean;
  /** Number of processes started on this host so far. Each has its own `cluster`. */
  readonly lives: number;
  /**
   * The node of the current process.
   *
   * @throws SimulationError `no_process` while the node is off
   */
  readonly cluster: LocalCluster;
  /**
   * The clock for the application under test. Its timers freeze and end with the current process.
   *
   * @throws SimulationError `no_process` while the node is off
   */
  readonly clock: NodeClock;
  /**
   * A repeatable random source for the application under test, with a separate sequence for each
   * process.
   */
  readonly random: SeededRandom;
  /** The error of the last start. Null after a successful start, and after `stop`. */
  readonly startError: unknown;
  /** Number of waiting timers of the current process. */
  readonly timerCount: number;
  /** The number of connections that are open on the host's side. */
  readonly linkCount: number;
}
