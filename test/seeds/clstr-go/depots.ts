/** The scenario of these tests: depots serve parcel lockers, which are spread over 12 shards. */
import { onTestFinished } from 'vitest';
import {
  Client,
  Node,
  type NodeOptions,
  type ServerHandler,
  type TransportOptions,
} from '../../../src/sharding/index.ts';
import { createMemoryTransport } from '../../../src/testing/sharding.ts';

export const NUM_SHARDS = 12;

export const textOf = (bytes: Uint8Array) => Buffer.from(bytes).toString();

/** Starts a node, which stops when its test ends. */
export async function startDepot(options: NodeOptions): Promise<Node> {
  const node = new Node(options);
  const running = node.run();
  onTestFinished(async () => {
    await node.stop();
    await running;
  });
  await node.started;
  return node;
}

/** Starts one node that owns all shards of a memory transport, and creates a client for it. */
export async function singleDepot(handler: ServerHandler, options: TransportOptions = {}) {
  const transport = createMemoryTransport(onTestFinished, options);
  const shards = Array.from({ length: NUM_SHARDS }, (_, shard) => shard);
  await startDepot({ transport, shards, handler, drainTimeoutMs: 0 });
  return { transport, client: new Client({ transport, numShards: NUM_SHARDS }) };
}
