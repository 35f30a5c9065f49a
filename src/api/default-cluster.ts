/** The default node of a process, and the creation of further nodes. */
import { createBehaviors } from '../actors/running/behaviors.ts';
import { idleCopyProblem, noteDefaultNode, ONE_COPY } from '../errors/copies.ts';
import { InvalidClusterConfigError } from '../errors.ts';
import { createRetryPolicy } from '../membership/retry-policy.ts';
import { systemRandom } from '../system/random.ts';
import { LocalCluster } from './cluster.ts';
import { type ClusterPorts, systemPorts } from './config/cluster-ports.ts';

/** The behaviors of the default node, `Cluster`. */
export const BehaviorRegistry = createBehaviors();

const REGISTRY = Symbol.for('chartmesh.copies');
const THIS_COPY = Symbol('chartmesh copy');
let hasWarned = false;

class DefaultCluster extends LocalCluster {
  override start(...args: Parameters<LocalCluster['start']>): Promise<void> {
    // The caller expects the running node, and would get a second one.
    const problem = args[0]?.ifRunning === 'keep' ? idleCopyProblem() : null;
    if (problem) return Promise.reject(new InvalidClusterConfigError(`ifRunning: ${problem}`));
    warnOfSecondCopy();
    noteDefaultNode(() => this.getStatus() !== 'stopped');
    return super.start(...args);
  }
}

/** The default node of the process. */
export const Cluster: LocalCluster = new DefaultCluster(defaultPorts());

function defaultPorts(): ClusterPorts {
  const ports = systemPorts(BehaviorRegistry);
  ports.actors.isDefault = true;
  return ports;
}

/** Creates an additional node in this process, with its own behavior registry. */
export function createCluster(): LocalCluster {
  return new LocalCluster(systemPorts());
}

/** Builds a backoff policy for retries. Each method returns a new policy. */
export const retryPolicy = createRetryPolicy(() => systemRandom.float());

/** Two copies of the package in one process have two default nodes, which is hardly ever meant. */
function warnOfSecondCopy(): void {
  const known: unknown = Reflect.get(globalThis, REGISTRY);
  const copies = known instanceof Set ? known : new Set<unknown>();
  Reflect.set(globalThis, REGISTRY, copies.add(THIS_COPY));
  if (copies.size < 2 || hasWarned) return;
  hasWarned = true;
  process.emitWarning(
    `chartmesh is loaded twice in this process, and each copy has its own default node. ${ONE_COPY}`,
    { code: 'CHARTMESH_SECOND_COPY' },
  );
}
