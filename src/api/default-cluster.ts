/** The default node of a process, and the creation of further nodes. */
import { createBehaviors } from '../actors/running/behaviors.ts';
import { createRetryPolicy } from '../membership/retry-policy.ts';
import { systemRandom } from '../system/random.ts';
import { LocalCluster } from './cluster.ts';
import { systemPorts } from './config/cluster-ports.ts';

/** The behaviors of the default node, `Cluster`. */
export const BehaviorRegistry = createBehaviors();

const REGISTRY = Symbol.for('chartmesh.copies');
const THIS_COPY = Symbol('chartmesh copy');
let hasWarned = false;

class DefaultCluster extends LocalCluster {
  override start(...args: Parameters<LocalCluster['start']>): Promise<void> {
    warnOfSecondCopy();
    return super.start(...args);
  }
}

/** The default node of the process. */
export const Cluster: LocalCluster = new DefaultCluster(systemPorts(BehaviorRegistry));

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
    'chartmesh is loaded twice in this process, and each copy has its own default node. ' +
      'Let the package manager deduplicate it.',
    { code: 'CHARTMESH_SECOND_COPY' },
  );
}
