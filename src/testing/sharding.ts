/// <reference lib="esnext.disposable" preserve="true" />
/** Tools for tests of programs with keyed requests, exported as `chartmesh/sharding/testing`. */

import { memoryTransport } from '../sharding/carriers/memory.ts';
import { Node } from '../sharding/node/node.ts';
import type { CarriedTransport, TransportOptions } from '../sharding/requests/carried-transport.ts';
import type { ServerHandler, ServerTransport } from '../sharding/requests/transport.ts';
import { OwnershipTable } from '../sharding/shards/ownership.ts';

/**
 * A memory transport that closes when its test ends. `cleanUp` registers the teardown: pass
 * `onTestFinished` in Vitest, or `(end) => t.after(end)` in `node:test`.
 */
export function createMemoryTransport(
  cleanUp: (end: () => Promise<void>) => void,
  options: TransportOptions = {},
): CarriedTransport {
  const transport = memoryTransport(options);
  cleanUp(() => transport.close({ timeoutMs: 0 }));
  return transport;
}

export interface TestNodes {
  /** The running nodes, named `node-0`, `node-1` and so on. */
  readonly nodes: readonly Node[];
  /** Stops all nodes. Closing their transport stops the nodes too. */
  stop(): Promise<void>;
  /** Calls `stop` at the end of the block that declares this object with `await using`. */
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * Starts nodes on one transport and divides the shards among them. Resolves once all nodes are
 * running.
 */
export async function createTestCluster(
  transport: ServerTransport,
  numNodes: number,
  numShards: number,
  seed: string,
  handler: ServerHandler,
): Promise<TestNodes> {
  const table = new OwnershipTable(numShards, seed);
  const nodeIds = Array.from({ length: numNodes }, (_, index) => `node-${index}`);
  for (const nodeId of nodeIds) table.join(nodeId);
  const nodes = nodeIds.map(
    (nodeId) => new Node({ nodeId, transport, shards: table.shardsOf(nodeId), handler }),
  );
  for (const node of nodes) node.run().catch(() => {});
  const stop = async () => {
    await Promise.all(nodes.map((node) => node.stop()));
  };
  try {
    await Promise.all(nodes.map(({ started }) => started));
  } catch (error) {
    await stop();
    throw error;
  }
  return { nodes, stop, [Symbol.asyncDispose]: stop };
}
