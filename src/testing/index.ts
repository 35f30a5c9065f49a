/** Tools for tests of programs on a cluster, exported as `chartmesh/testing`. */

import { LocalCluster } from '../api/cluster.ts';
import { type ClusterPorts, systemPorts } from '../api/config/cluster-ports.ts';

export type { ClusterPorts } from '../api/config/cluster-ports.ts';
export type { Clock, Random, Timer } from '../ports.ts';
export { type EventWatcher, TestClock, type TestClockOptions } from './clock/clock.ts';
export { NodeClock } from './clock/node-clock.ts';
export { type SeededRandom, seededRandom } from './clock/random.ts';
export { SimulationError, type SimulationReason } from './clock/simulation-error.ts';
export {
  type TestEntities,
  type TestEntitiesOptions,
  testEntities,
} from './entities/test-entities.ts';
export { ExploreError, type ExploreErrorReason } from './explore/core/explore-error.ts';
export type {
  ExploreOptions,
  ExploreResult,
  Play,
  RunState,
  Scenario,
  WillOptions,
} from './explore/core/scenario.ts';
export type { TraceEntry } from './explore/core/trace.ts';
export { explore } from './explore/explore.ts';
export {
  createMemoryNetwork,
  type MemoryNetwork,
  type MemoryNetworkOptions,
} from './network/memory-network.ts';
export type { PathConditions } from './network/memory-path.ts';
export { simulatedKeys } from './simulation/simulated-keys.ts';
export type { NodeNames, SimulatedNode } from './simulation/simulated-node.ts';
export type {
  RestartOptions,
  SimulatedStore,
  StoreConditions,
} from './simulation/simulated-store.ts';
export type { CutOptions } from './simulation/simulated-world.ts';
export {
  type ConvergenceOptions,
  createSimulation,
  type Simulation,
  type WaitOptions,
} from './simulation/simulation.ts';
export type {
  SimulatedConfig,
  SimulatedNodeOptions,
  SimulationOptions,
  StartOptions,
} from './simulation/simulation-options.ts';

import { WorkLine } from '../load/work-line.ts';

/**
 * Like `createCluster()`, for tests: the node may listen on port 0, and `ports` replaces the clock,
 * the network or any other dependency.
 */
export function createTestCluster(ports: Partial<ClusterPorts> = {}): LocalCluster {
  const isExposed = ports.network === undefined;
  // A node with a clock of its own stands for a process of its own.
  const own = ports.clock && { line: new WorkLine(ports.clock) };
  return new LocalCluster({ ...systemPorts(), allowPortZero: true, isExposed, ...own, ...ports });
}
