/** The default node of a process, and the creation of further nodes. */
import { Actors } from '../actors/actors.ts';
import { createBehaviors } from '../actors/running/behaviors.ts';
import { idleCopyProblem, noteDefaultNode, ONE_COPY } from '../errors/copies.ts';
import { InvalidClusterConfigError } from '../errors.ts';
import { createRetryPolicy } from '../membership/retry-policy.ts';
import { warnProcess } from '../system/output.ts';
import { systemRandom } from '../system/random.ts';
import { LocalCluster } from './cluster.ts';
import { systemPorts } from './config/cluster-ports.ts';

/**
 * The behaviors of the default node: the same object as `Cluster.actors.behaviors`.
 *
 * A behavior is the code of an actor. Code never travels between nodes, so register it on every
 * node that may run it. There are three types:
 *
 * - XState logic takes events. It replies with the action `reply(...)`, or with `sendTo` to
 *   `event.replyTo`. Its snapshot has the status, context and output. Long delays work, such as an
 *   `after` of 30 days, which plain XState would fire immediately because `setTimeout` overflows.
 *   To forward an ask to other XState logic, use `sendTo(other, ({ event }) => event)`. When an
 *   invoked actor throws, its own children keep running, so handle `onError`.
 * - A function (`Handler`) takes any value. To forward an ask, it returns `other.ask(message)`. If
 *   the function does not declare the parameter `replyTo`, it replies even when it returns
 *   `undefined`.
 * - A `Server` takes any value, one at a time. Its snapshot is its state. Return a new object for a
 *   new state, since `snapshots$` misses changes inside the same object.
 *
 * `chartmesh/machine` exports the same `reply`, for machines that a browser imports too.
 *
 * An exception ends an actor that runs XState logic or a `Server`. A function keeps running: if it
 * throws, the ask fails, or the message becomes a dead letter if it came from `send`.
 *
 * A restarted actor keeps its reference. Before a server is restarted, its `terminate` function
 * gets up to 30 s to finish. A restart does not affect links, names or groups, and monitors receive
 * `down` only when the actor ends for good.
 *
 * @example
 * ```ts
 * import { BehaviorRegistry } from 'chartmesh';
 *
 * BehaviorRegistry.register('double', (value: number) => value * 2);
 * ```
 */
export const BehaviorRegistry = createBehaviors();

const REGISTRY = Symbol.for('chartmesh.copies');
const THIS_COPY = Symbol('chartmesh copy');
let hasWarned = false;

class DefaultCluster extends LocalCluster {
  override start(...args: Parameters<LocalCluster['start']>): Promise<void> {
    // If another copy of the package runs the node, 'keep' would start a second one. Refuse.
    const problem = args[0]?.ifRunning === 'keep' ? idleCopyProblem() : null;
    if (problem) return Promise.reject(new InvalidClusterConfigError(`ifRunning: ${problem}`));
    warnOfSecondCopy();
    noteDefaultNode(() => this.getStatus() !== 'stopped');
    return super.start(...args);
  }
}

/**
 * The default node of the process.
 *
 * @example
 * ```ts
 * import { Cluster } from 'chartmesh';
 *
 * Cluster.nodeUp$.subscribe(({ id }) => console.log(`up: ${id}`));
 * await Cluster.start({
 *   nodeName: 'api',
 *   seeds: ['10.0.0.5:4369'],
 *   clusterSecret: process.env.CHARTMESH_SECRET,
 * });
 * ```
 */
export const Cluster: LocalCluster = new DefaultCluster(
  systemPorts(new Actors(BehaviorRegistry, { isDefault: true })),
);

/**
 * Creates an additional node in this process, with its own behavior registry.
 *
 * @example
 * ```ts
 * import { createCluster } from 'chartmesh';
 *
 * const [a, b] = [createCluster(), createCluster()];
 * await a.start({ nodeName: 'a', host: '127.0.0.1', port: 4001 });
 * await b.start({ nodeName: 'b', host: '127.0.0.1', port: 4002, seeds: [a.getLocalNodeId()] });
 * await Promise.all([a.stop(), b.stop()]);
 * ```
 */
export function createCluster(): LocalCluster {
  return new LocalCluster(systemPorts());
}

/** Builds a backoff policy for retries. Each method returns a new policy. */
export const retryPolicy = createRetryPolicy(() => systemRandom.float());

/** Warns if the package is loaded twice: each copy has its own `Cluster`, usually by mistake. */
function warnOfSecondCopy(): void {
  const known: unknown = Reflect.get(globalThis, REGISTRY);
  const copies = known instanceof Set ? known : new Set<unknown>();
  Reflect.set(globalThis, REGISTRY, copies.add(THIS_COPY));
  if (copies.size < 2 || hasWarned) return;
  hasWarned = true;
  warnProcess(
    `chartmesh is loaded twice in this process, and each copy has its own default node. ${ONE_COPY}`,
    'CHARTMESH_SECOND_COPY',
  );
}
