/** Validates the options of a `Node`, and creates its shard assignment from them. */
import { InvalidShardError, InvalidShardingOptionError } from '../../errors/sharding.ts';
import type { Clock, Logger, Random } from '../../ports.ts';
import { systemRandom } from '../../system/random.ts';
import { checkOptionNames } from '../requests/options.ts';
import type { LiveTransport, ServerHandler, ServerTransport } from '../requests/transport.ts';
import { checkPart, checkShard, checkShardCount } from '../shards/hash.ts';
import { OwnershipTable } from '../shards/ownership.ts';
import { givenShards, type ShardAssignment, type ShardAssignmentHost } from './given-shards.ts';
import { liveShards } from './live-shards.ts';
import { shardScheme } from './shard-scheme.ts';

const OPTIONS = [
  'nodeId',
  'transport',
  'shards',
  'numShards',
  'seed',
  'handler',
  'drainTimeoutMs',
  'logger',
  'clock',
  'random',
];

interface CommonOptions {
  /** Handles each request for the node's shards, and returns the reply. */
  readonly handler: ServerHandler;
  /** Grace period for running handlers when the node stops, in milliseconds. Default 5,000. */
  readonly drainTimeoutMs?: number | undefined;
  /** Receives a warning for each failed handler, without the message's data. */
  readonly logger?: Logger | undefined;
  /** The clock for timeouts. Pass `node.clock` in a simulation. */
  readonly clock?: Clock | undefined;
  /** The source of randomness for generating a `nodeId`. Pass `node.random` in a simulation. */
  readonly random?: Random | undefined;
}

export interface GivenShardsOptions extends CommonOptions {
  /** The id of this node. Default: `node-` followed by six random characters. */
  readonly nodeId?: string | undefined;
  /** The transport that delivers the requests for the node's shards. */
  readonly transport: ServerTransport;
  /**
   * The shards of this node. A node without shards receives no requests.
   *
   * If two nodes have the same shard, each request goes to one of them.
   */
  readonly shards: readonly number[];
  /**
   * The total number of shards, which must equal the clients' `numShards`. With this option, the
   * node refuses keys that were sent to the wrong shard with `ShardsDifferError`. Default: the node
   * accepts every key.
   */
  readonly numShards?: number | undefined;
  /** The hash seed, the same as in the clients. Requires `numShards`. Default: none. */
  readonly seed?: string | undefined;
}

/**
 * Options of a sharding `Node` whose shards are assigned automatically among the connected nodes.
 * All of them must use the same `numShards` and `seed`. The `Node` takes its id from the cluster
 * node that its `meshTransport` uses, so start that cluster node first.
 */
export interface LiveShardsOptions extends CommonOptions {
  /**
   * Do not set this option. The sharding `Node` takes its id from the cluster node that its
   * `meshTransport` uses.
   */
  readonly nodeId?: undefined;
  /** A `meshTransport`, which also reports which nodes share the shards. */
  readonly transport: LiveTransport;
  /**
   * Do not set this option, because the shards are assigned automatically. To assign them yourself,
   * see `GivenShardsOptions`.
   */
  readonly shards?: undefined;
  /**
   * The total number of shards, the same on all nodes and clients.
   *
   * Use 256 for up to five nodes, and 1,024 for more; at most 65,536. With too few shards per node,
   * the load is noticeably uneven.
   */
  readonly numShards: number;
  /** The seed for hashing keys to shards. Default: none. */
  readonly seed?: string | undefined;
}

export type NodeOptions = GivenShardsOptions | LiveShardsOptions;

/** @throws InvalidShardingOptionError */
export function checkNodeOptions(options: NodeOptions): void {
  checkOptionNames(options, OPTIONS);
  const { transport, handler, logger } = options;
  if (typeof transport?.subscribeShard !== 'function') throw missing('transport', transport);
  if (typeof handler !== 'function') throw missing('handler', handler);
  if (logger !== undefined && typeof logger?.warn !== 'function') {
    throw new InvalidShardingOptionError('logger must have a method warn', logger);
  }
}

/** The id of a node, and its shards. */
type Role = readonly [nodeId: string, assignment: ShardAssignment];

/**
 * @throws InvalidShardingOptionError, InvalidShardCountError, InvalidShardError,
 * UnhashableTextError, TransportDownError
 */
export function roleOf(options: NodeOptions, host: ShardAssignmentHost): Role {
  return hasGivenShards(options) ? givenRole(options, host) : liveRole(options, host);
}

function hasGivenShards(options: NodeOptions): options is GivenShardsOptions {
  return options.shards !== undefined || options.numShards === undefined;
}

function givenRole(options: GivenShardsOptions, host: ShardAssignmentHost): Role {
  const { transport, shards: given, numShards, seed, random = systemRandom } = options;
  const randomSuffix = () => Buffer.from(random.bytes(6)).toString('base64url').slice(0, 6);
  const { nodeId = `node-${randomSuffix()}` } = options;
  checkPart('node id', nodeId);
  if (nodeId === '') throw new InvalidShardingOptionError('nodeId must not be empty');
  if (given === undefined) throw missing('shards or numShards', given);
  if (!Array.isArray(given)) throw missing('shards', given);
  for (const shard of given) checkShard(shard);
  if (host.adopter)
    throw new InvalidShardingOptionError(
      'handOver needs shards that are assigned automatically: use a meshTransport, and pass numShards without shards',
    );
  const shards = [...new Set(given)].sort((a, b) => a - b);
  let { handle } = host;
  if (numShards !== undefined) {
    checkShardCount(numShards);
    checkPart('seed', seed ?? '');
    const outOfRange = given.find((shard) => shard >= numShards);
    if (outOfRange !== undefined) throw new InvalidShardError(outOfRange, numShards);
    handle = shardScheme(numShards, seed ?? '').checked(handle);
  } else if (seed !== undefined) {
    throw new InvalidShardingOptionError(
      'seed needs numShards: pass the same value as the clients',
    );
  }
  return [nodeId, givenShards(shards, transport, { ...host, handle })];
}

function liveRole(options: LiveShardsOptions, host: ShardAssignmentHost): Role {
  const { transport, numShards, seed, nodeId } = options;
  if (typeof transport.takePart !== 'function') {
    const text =
      'numShards without shards needs a meshTransport; list the shards for other transports';
    throw new InvalidShardingOptionError(text);
  }
  if (nodeId !== undefined) {
    const text =
      'nodeId can be set only together with shards, because a node with only numShards uses the id of its cluster node';
    throw new InvalidShardingOptionError(text);
  }
  if (numShards === 0) throw new InvalidShardingOptionError('numShards must be 1 or more');
  return [transport.nodeId, liveShards(transport, new OwnershipTable(numShards, seed), host)];
}

function missing(option: string, value: unknown): InvalidShardingOptionError {
  return new InvalidShardingOptionError(`${option} is required`, value);
}
