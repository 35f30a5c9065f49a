import { describe, expect, test } from 'vitest';
import { freePort } from '../../support/free-port.ts';
import { timeNow } from '../../support/journal.ts';
import { LocalNode } from '../../support/local-node.ts';
import { waitForMesh } from '../../support/mesh.ts';

const MESH_LIMIT_MS = 1_000;

type Layout = (ports: readonly number[], index: number) => readonly (number | undefined)[];

describe('five nodes that start at the same moment form a mesh, and none goes down', () => {
  async function meet(rounds: number, layout: Layout): Promise<void> {
    const ports = await Promise.all(Array.from({ length: 5 }, () => freePort()));
    for (let round = 0; round < rounds; round += 1) {
      const startedAt = timeNow();
      const nodes = await Promise.all(
        ports.map((port, index) =>
          LocalNode.start({
            nodeName: `n${index}`,
            port,
            seeds: layout(ports, index).map((seed) => `127.0.0.1:${seed}`),
          }),
        ),
      );
      await waitForMesh(nodes, MESH_LIMIT_MS - (timeNow() - startedAt));
      expect(nodes.flatMap(({ journal }) => journal.downs())).toEqual([]);
      await Promise.all(nodes.map(({ cluster }) => cluster.stop()));
    }
  }

  test('when every node lists all nodes as seeds, in 34 rounds', () => meet(34, (ports) => ports));

  test('when every node has the first node as its seed, in 33 rounds', () =>
    meet(33, (ports) => ports.slice(0, 1)));

  test('when each node has the next node of a ring as its seed, in 33 rounds', async () => {
    const ring: Layout = (ports, index) => [ports[(index + 1) % 5]];
    // Two clusters at once, as their nodes mostly wait for the next dial.
    await Promise.all([meet(17, ring), meet(16, ring)]);
  });
});

test('two nodes that seed each other end up with one session, 50 times', async () => {
  const ports = [await freePort(), await freePort()] as const;
  for (let round = 0; round < 50; round += 1) {
    const nodes = await Promise.all([
      LocalNode.start({ nodeName: 'left', port: ports[0], seeds: [`127.0.0.1:${ports[1]}`] }),
      LocalNode.start({ nodeName: 'right', port: ports[1], seeds: [`127.0.0.1:${ports[0]}`] }),
    ]);
    await waitForMesh(nodes, MESH_LIMIT_MS);
    for (const { journal, cluster } of nodes) {
      const opened = journal.events('session.opened').length;
      expect(opened - journal.events('session.closed').length).toBe(1);
      expect(journal.downs()).toEqual([]);
      expect(cluster.getConnectedNodeCount()).toBe(1);
    }
    await Promise.all(nodes.map(({ cluster }) => cluster.stop()));
  }
});
