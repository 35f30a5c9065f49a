/** What two nodes know right after their greeting, before any heartbeat. */
import { expect, it } from 'vitest';
import { A, B, C, virtualWorld } from '../api/virtual-nodes.ts';

const SEED = '10.0.0.9';

// The node with the smaller id starts the exchange of membership views, which must work whichever
// of the two has the outdated view.
it.each([
  { behind: A, other: B },
  { behind: B, other: A },
])(
  '$behind, which reconnects to $other after a partition, learns of a newly joined node before the first heartbeat',
  async (roles) => {
    const world = virtualWorld();
    const [seed, behind, other, newcomer] = [
      world.node(SEED),
      world.node(roles.behind),
      world.node(roles.other),
      world.node(C),
    ];
    const quick = { reconnectBaseDelayMs: 100, reconnectMaxDelayMs: 200 };
    // With `maxHelloEntries: 1`, a greeting carries only a digest of the view, unless a seed
    // introduces a joining node.
    const config = { ...quick, limits: { maxHelloEntries: 1 }, seeds: [`${SEED}:4369`] };
    await world.start(seed, { host: SEED });
    await world.start(behind, { host: roles.behind, ...config });
    await world.start(other, { host: roles.other, ...config });
    await world.advance(2_000);
    for (const host of [SEED, roles.other, C]) world.network.cut(roles.behind, host);
    await world.advance(5_000);
    await world.start(newcomer, { host: C, ...config });

    world.network.heal(roles.behind, roles.other);
    const id = other.cluster.getLocalNodeId();
    for (let ms = 0; ms < 5_000 && !behind.cluster.isNodeConnected(id); ms += 1) {
      await world.advance(1);
    }
    // Three hops of 1 ms each; the next heartbeat is hundreds of milliseconds away.
    await world.advance(10);
    expect(behind.cluster.isNodeConnected(id)).toBe(true);
    expect(behind.cluster.getNodeIds()).toContain(newcomer.cluster.getLocalNodeId());
  },
);
