/** HTTP liveness and readiness probes for load balancers and orchestrators. */
import { isExiting, isShuttingDown } from '../system/signals.ts';
import { READY_DESPITE_SIGNALS, type Readiness, STOPPING } from './readiness.ts';

/** `Cluster`, or a cluster returned by `createCluster()`. */
export interface HealthCluster {
  ready(): Readiness;
}

interface Request {
  readonly url?: string | undefined;
}

interface Response {
  writeHead(status: number, headers: Readonly<Record<string, string>>): unknown;
  end(body: string): unknown;
}

/** Fastify wraps the response of Node.js. */
interface Reply {
  readonly raw: Response;
  /** Tells Fastify that the handler writes the raw response itself. */
  hijack(): unknown;
}

/** A request handler for `createServer` of `node:http`, Express's `app.use`, or a Fastify route. */
export type HealthHandler = (
  request: Request,
  response: Response | Reply,
  next?: () => unknown,
) => void;

const HEADERS = { 'content-type': 'application/json', 'cache-control': 'no-store' };

/**
 * Serves `/livez` and `/readyz`, also under a path prefix, with status 200 or 503 and the cause as
 * JSON. Other requests go to `next`, or get 404 if there is no `next`.
 *
 * `/livez` fails only if the process needs a restart. `/readyz` fails while `cluster.ready()`
 * reports that the node is not ready. `/readyz` also fails as soon as a SIGTERM or
 * SIGINT begins a stop, although the node keeps serving the requests that are still running.
 *
 * Call `entities` before `start`, because otherwise the node reports that it is ready before it can
 * serve its entities. A node is ready even if its seeds do not answer, because the first node of a
 * cluster has no other node to reach. The body of `/readyz` has `isReady`, `detail` and one of
 * these values of `reason`:
 *
 * - `starting`, `stopped`: the node is not running.
 * - `stopping`: `stop` was called, or a signal is stopping the process.
 * - `alone`: other nodes refuse this node, or it is isolated from the live nodes that its store
 *   lists, or it is a guest that is not connected to any node.
 * - `store`: the store has not answered for 3 s.
 * - `entities`, `shards`: entities or shards are starting or stopping on this node.
 * - `broken`: the node has failed, and needs a new process.
 *
 * @example
 * ```ts
 * import { createServer } from 'node:http';
 * import { Cluster, healthHandler } from 'chartmesh';
 *
 * createServer(healthHandler(Cluster)).listen(8080);
 * await Cluster.start({ nodeName: 'shop' });
 * ```
 */
export function healthHandler(cluster: HealthCluster): HealthHandler {
  if (typeof cluster?.ready !== 'function') {
    throw new TypeError('healthHandler needs Cluster, or the result of createCluster()');
  }
  return (request, response, next) => {
    const [, probe] = /^[^?]*\/(livez|readyz)(?:\?.*)?$/.exec(request.url ?? '') ?? [];
    if (probe === undefined && next) return void next();
    const answer = (isGood: boolean, body: object, failure = 503) => {
      const raw = 'raw' in response ? response.raw : response;
      if ('hijack' in response) response.hijack();
      raw.writeHead(isGood ? 200 : failure, HEADERS);
      raw.end(`${JSON.stringify(body)}\n`);
    };
    if (probe === undefined) return answer(false, { error: 'request /livez or /readyz' }, 404);
    const own = cluster.ready();
    // Another node of this process may have `stopOnSignals`, whereas this one keeps running.
    const willStop = own === READY_DESPITE_SIGNALS ? isExiting() : isShuttingDown();
    const { isReady, reason, detail } = own.isReady && willStop ? STOPPING : own;
    if (probe === 'readyz') return answer(isReady, { isReady, reason, detail });
    const isAlive = reason !== 'broken';
    answer(isAlive, isAlive ? { isAlive } : { isAlive, reason, detail });
  };
}
