/** A node in this process with real sockets. Stops with the test, or as set by `whenOver`. */
import { onTestFinished } from 'vitest';
import type { ClusterConfig, LocalCluster, StoreClusterConfig } from '../../src/index.ts';
import { type ClusterPorts, createTestCluster } from '../../src/testing/index.ts';
import type { WhenOver } from './child-node.ts';
import { Journal, timeNow } from './journal.ts';

export class LocalNode {
  readonly cluster: LocalCluster;
  readonly journal: Journal;
  readonly #config: ClusterConfig | StoreClusterConfig;

  constructor(config: ClusterConfig | StoreClusterConfig, ports: Partial<ClusterPorts> = {}) {
    this.#config = { host: '127.0.0.1', port: 0, ...config };
    this.cluster = createTestCluster({ warn: () => {}, ...ports });
    this.journal = new Journal(config.nodeName ?? 'node');
    const { cluster, journal } = this;
    cluster.status$.subscribe((status) => journal.add({ type: 'status', at: timeNow(), status }));
    cluster.events$.subscribe((event) => journal.add({ type: 'event', at: timeNow(), event }));
    cluster.onNodeUp(({ id }) => journal.add({ type: 'up', at: timeNow(), nodeId: id }));
    cluster.onNodeDown((nodeId, reason) => {
      const lastHeartbeatAt = cluster.getNode(nodeId)?.lastHeartbeatAt;
      const silenceMs = lastHeartbeatAt === undefined ? null : Date.now() - lastHeartbeatAt;
      journal.add({ type: 'down', at: timeNow(), nodeId, reason, silenceMs });
    });
  }

  static async start(
    config: ClusterConfig | StoreClusterConfig,
    ports: Partial<ClusterPorts> = {},
    whenOver: WhenOver = onTestFinished,
  ): Promise<LocalNode> {
    const node = new LocalNode(config, ports);
    whenOver(() => node.cluster.stop());
    await node.start();
    return node;
  }

  start(): Promise<void> {
    return this.cluster.start(this.#config);
  }

  get id(): string {
    return this.cluster.getLocalNodeId();
  }

  get port(): number {
    return Number(this.id.slice(this.id.lastIndexOf(':') + 1));
  }
}
