import { expect, test } from 'vitest';
import {
  Client,
  meshTransport,
  Node,
  ShardingError,
  shardsForNode,
} from '../../src/sharding/index.ts';
import { createSimulation, type SimulatedNode } from '../../src/testing/index.ts';
import { allOrFew } from '../support/cases.ts';

const NUM_SHARDS = 64;

/** One run of a node, with a share of the shards and a steady load of keyed requests. */
class Member {
  readonly node: Node;
  asked = 0;
  readonly outcomes: string[] = [];
  readonly #client: Client;

  constructor({ cluster, clock, random, name }: SimulatedNode) {
    const transport = meshTransport(cluster);
    const options = { numShards: NUM_SHARDS, clock };
    this.node = new Node({ transport, random, handler: () => name, ...options });
    this.#client = new Client({ transport, timeoutMs: 2_000, ...options });
    void this.node.run();
    const ask = () => {
      if (cluster.getStatus() !== 'running') return;
      void this.#ask();
      clock.setTimeout(ask, 100);
    };
    ask();
  }

  async #ask(): Promise<void> {
    this.asked += 1;
    try {
      await this.#client.requestKey(`key ${this.asked}`, 'who');
      this.outcomes.push('answered');
    } catch (error) {
      this.outcomes.push(error instanceof ShardingError ? error.code : String(error));
    }
  }
}

test.each(allOrFew([1, 2, 3], [1]))(
  'with seed %i, every request settles, and the nodes agree on the shard owners after a partition and a kill',
  async (seed) => {
    const members = new Map<string, Member>();
    const sim = createSimulation({
      ...{ seed, nodes: 4, config: { heartbeatIntervalMs: 1_000 } },
      onStart: (node) => {
        node.cluster.onStatusChange((status) => {
          if (status === 'running') members.set(node.name, new Member(node));
        });
      },
    });
    const expectOwners = (names: readonly string[]) => {
      const nodeIds = names.map((name) => sim.node(name).id);
      for (const name of names) {
        const shards = shardsForNode(sim.node(name).id, nodeIds, NUM_SHARDS);
        expect(members.get(name)?.node.shards).toEqual(shards);
      }
    };
    sim.start();
    await sim.waitForConvergence();
    await sim.advance(1_000);
    expectOwners(['n1', 'n2', 'n3', 'n4']);

    sim.cut(['n1', 'n2'], ['n3', 'n4']);
    await sim.advance(10_000);
    expectOwners(['n1', 'n2']);
    expectOwners(['n3', 'n4']);

    sim.heal();
    await sim.waitForConvergence();
    await sim.advance(1_000);
    expectOwners(['n1', 'n2', 'n3', 'n4']);

    sim.kill('n4');
    await sim.advance(5_000);
    expectOwners(['n1', 'n2', 'n3']);
    const before = [...members.values()].map(({ outcomes }) => outcomes.length);
    await sim.advance(1_000);
    members.delete('n4');
    for (const [index, { outcomes }] of [...members.values()].entries()) {
      expect(new Set(outcomes.slice(before[index]))).toEqual(new Set(['answered']));
    }

    sim.stop();
    await sim.advance(5_000);
    const known = ['answered', 'NO_SHARD_SUBSCRIBER', 'SHARD_OWNER_LOST', 'REQUEST_TIMEOUT'];
    for (const { asked, outcomes, node } of members.values()) {
      expect(outcomes).toHaveLength(asked);
      expect(node.status).toBe('stopped');
      const others = new Set(outcomes.filter((outcome) => !known.includes(outcome)));
      expect([...others].filter((code) => code !== 'TRANSPORT_DOWN')).toEqual([]);
    }
    await sim.dispose();
  },
);
