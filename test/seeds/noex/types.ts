/** The types that noex promises. ../types.test.ts compiles this file, and nothing runs it. */
import {
  Cluster,
  type ClusterConfig,
  type InvalidClusterConfigError,
  type NodeDownReason,
  NodeId,
  type NodeInfo,
  type NodeStatus,
} from 'chartmesh';
import { expectTypeOf } from 'vitest';

const id = NodeId.parse('summit@alps.test:7100');

// A node id is a string, but a string becomes a node id only when it is parsed.
expectTypeOf(id).toEqualTypeOf<NodeId>();
expectTypeOf(id).toExtend<string>();
expectTypeOf<string>().not.toExtend<NodeId>();
expectTypeOf(NodeId.create('summit', 'alps.test', 7100)).toEqualTypeOf<NodeId>();
expectTypeOf(NodeId.tryParse('')).toEqualTypeOf<NodeId | undefined>();
expectTypeOf(NodeId.components(id)).toExtend<{ name: string; host: string; port: number }>();

// The unions are exact, so an exhaustive `switch` over them keeps compiling.
expectTypeOf<NodeStatus>().toEqualTypeOf<'connected' | 'connecting' | 'disconnected'>();
expectTypeOf(Cluster.getStatus()).toEqualTypeOf<'running' | 'starting' | 'stopped' | 'stopping'>();
expectTypeOf<NodeDownReason>().toEqualTypeOf<
  'connection_closed' | 'connection_refused' | 'graceful_shutdown' | 'heartbeat_timeout'
>();

type Counters = 'lastHeartbeatAt' | 'port' | 'processCount' | 'uptimeMs';
expectTypeOf<Pick<NodeInfo, Counters>>().toEqualTypeOf<Readonly<Record<Counters, number>>>();
expectTypeOf<Pick<NodeInfo, 'host' | 'id' | 'status'>>().toEqualTypeOf<
  Readonly<{ host: string; id: NodeId; status: NodeStatus }>
>();

// Only `nodeName` is required, and the secret may come straight from the environment.
expectTypeOf({ nodeName: 'summit' }).toExtend<ClusterConfig>();
expectTypeOf({ port: 7100 }).not.toExtend<ClusterConfig>();
const allOptions: ClusterConfig = {
  clusterSecret: process.env.STATION_KEY,
  heartbeatIntervalMs: 700,
  heartbeatMissThreshold: 4,
  host: '127.0.0.1',
  nodeName: 'summit',
  port: 7100,
  reconnectBaseDelayMs: 250,
  reconnectMaxDelayMs: 9_000,
  seeds: ['valley@127.0.0.1:7101'],
};
expectTypeOf(Cluster.start(allOptions)).toEqualTypeOf<Promise<void>>();
expectTypeOf(Cluster.stop()).toEqualTypeOf<Promise<void>>();
expectTypeOf<InvalidClusterConfigError['reason']>().toEqualTypeOf<string>();

expectTypeOf(Cluster.getLocalNodeId()).toEqualTypeOf<NodeId>();
expectTypeOf(Cluster.getLocalNodeInfo()).toEqualTypeOf<NodeInfo>();
expectTypeOf(Cluster.getNode(id)).toEqualTypeOf<NodeInfo | undefined>();
expectTypeOf(Cluster.getNodes()).toExtend<readonly NodeInfo[]>();
expectTypeOf(Cluster.getConnectedNodes()).toExtend<readonly NodeInfo[]>();
expectTypeOf(Cluster.isNodeConnected(id)).toEqualTypeOf<boolean>();
expectTypeOf(Cluster.getConnectedNodeCount()).toEqualTypeOf<number>();
expectTypeOf(Cluster.getUptimeMs()).toEqualTypeOf<number>();

// Each listener gets typed arguments, and each subscription returns the function that ends it.
expectTypeOf([
  Cluster.onNodeUp((node) => expectTypeOf(node).toEqualTypeOf<NodeInfo>()),
  Cluster.onNodeDown((...args) => expectTypeOf(args).toEqualTypeOf<[NodeId, NodeDownReason]>()),
  Cluster.onStatusChange((status) => expectTypeOf(status).toEqualTypeOf(Cluster.getStatus())),
]).toEqualTypeOf<(() => void)[]>();
