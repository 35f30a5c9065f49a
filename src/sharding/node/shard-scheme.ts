/** The mapping from keys to shards. All nodes and clients of a transport must share the scheme. */
import { ShardsDifferError } from '../../errors/sharding.ts';
import { preview } from '../../errors.ts';
import { KEY_HEADER } from '../envelope/headers.ts';
import type { ServerHandler, Stranger } from '../requests/transport.ts';
import { KeyShards } from '../shards/hash.ts';

/** The name of the hash function. A new function needs a new name. */
const HASH = 'blake2b-64';

export function shardScheme(numShards: number, seed: string) {
  const keyShards = new KeyShards(numShards, seed);
  /** The hash, the number of shards and the seed, as exchanged between nodes. */
  const service = `${HASH} ${numShards} ${seed}`;
  return {
    service,
    /** Returns a handler that refuses a key at the wrong shard. Messages without a key pass. */
    checked:
      (handler: ServerHandler): ServerHandler =>
      (envelope, context) => {
        const { shard, headers } = envelope;
        const key = headers[KEY_HEADER];
        const expected = key === undefined ? shard : keyShards.shardOf(key);
        if (expected === shard) return handler(envelope, context);
        throw new ShardsDifferError(
          `a message to shard ${shard} has a key that belongs to shard ${expected} of ${numShards}`,
        );
      },
    differsFrom: ({ nodeId, service: other }: Stranger): ShardsDifferError => {
      const [theirs, own] = [described(other), described(service)];
      return new ShardsDifferError(`${preview(nodeId)} has ${theirs}, and this node ${own}`);
    },
  };
}

function described(service: string): string {
  const [hash = '', numShards = '', ...seed] = service.split(' ');
  const shards = `${numShards} shards with the seed ${preview(seed.join(' '))}`;
  return hash === HASH ? shards : `${shards} by the hash ${preview(hash)}`;
}
