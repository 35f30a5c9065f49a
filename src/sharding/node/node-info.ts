/** The built-in request for a node's id and shards. The application's handler never sees it. */

import { InvalidPayloadError } from '../../errors/handlers.ts';
import { fieldsOf } from '../../fields.ts';
import { jsonIn, utf8Text } from '../envelope/bytes.ts';

export const NODE_INFO_TYPE = 'clstr.node.info';

export interface ShardNodeInfo {
  readonly nodeId: string;
  /** The node's shards, in ascending order. */
  readonly shards: readonly number[];
}

export function writeNodeInfo({ nodeId, shards }: ShardNodeInfo): Uint8Array {
  return Buffer.from(JSON.stringify({ node_id: nodeId, shards }));
}

/** @throws InvalidPayloadError */
export function readNodeInfo(data: Uint8Array): ShardNodeInfo {
  const { node_id: nodeId, shards } = fieldsOf(jsonIn(utf8Text(data)));
  const isShard = (value: unknown): value is number => Number.isInteger(value);
  if (typeof nodeId === 'string' && Array.isArray(shards) && shards.every(isShard)) {
    return { nodeId, shards };
  }
  const problem = 'the answer has no valid node id or shards';
  throw new InvalidPayloadError('output', NODE_INFO_TYPE, problem);
}
