import { describe, expect, test } from 'vitest';
import { ActorsOwner } from '../../src/actors/actor-owners.ts';
import {
  ClusterNotStartedError,
  createCluster,
  InvalidClusterConfigError,
} from '../../src/index.ts';
import type { SimulationOptions } from '../../src/testing/index.ts';
import { addWorker, services, timeOf } from './services.ts';
import { A, virtualWorld } from './virtual-nodes.ts';

/** Two nodes. `lists` has each list that n1 emits, as the roles of its nodes. */
async function watched(options: SimulationOptions = {}) {
  const config = {
    metadata: { role: 'replica', zone: 'a' },
    leaveTimeoutMs: 60_000,
    stopOnSignals: true,
  };
  const { sim } = await services({ nodes: 2, config, ...options });
  const [n1, n2] = [sim.node('n1').cluster, sim.node('n2').cluster];
  const lists = { available: [] as string[], connected: [] as string[] };
  for (const name of ['available', 'connected'] as const) {
    n1[`${name}Nodes$`].subscribe((nodes) =>
      lists[name].push(nodes.map(({ metadata }) => metadata.role).join()),
    );
  }
  return { sim, n1, n2, lists };
}

describe('setMetadata', () => {
  test('replaces all metadata, and peers see one update for all calls of a tick', async () => {
    const { sim, n1, n2, lists } = await watched();
    for (let count = 0; count < 2_000; count += 1) n2.setMetadata({ role: `${count}`.repeat(200) });
    n2.setMetadata({ role: 'primary', note: undefined });
    expect(n2.getLocalNodeInfo().metadata).toStrictEqual({ role: 'primary' });
    sim.run(20_000);
    expect(n1.getNodes()[0]?.metadata).toStrictEqual({ role: 'primary' });
    expect(lists).toEqual({ available: ['replica', 'primary'], connected: ['replica', 'primary'] });
  });

  test('during a partition reaches the peer afterwards, and a restart restores the configured metadata', async () => {
    const { sim, n2, lists } = await watched();
    sim.cut('n1', 'n2');
    n2.setMetadata({ role: 'primary' });
    sim.run(20_000);
    sim.heal();
    sim.run(40_000);
    sim.stop('n2');
    sim.start('n2');
    await sim.advance(1_000);
    expect(lists.available).toEqual(['replica', '', 'primary', '', 'replica']);
  });

  test.each([{ port: 80 }, { note: 'x'.repeat(1_021) }, undefined, 'role=primary'])(
    'refuses invalid metadata, and keeps the old: %#',
    async (metadata) => {
      const { n2 } = await watched();
      expect(() => n2.setMetadata(metadata as never)).toThrow(InvalidClusterConfigError);
      expect(n2.getLocalNodeInfo().metadata).toEqual({ role: 'replica', zone: 'a' });
    },
  );

  test('throws on a node that is not running, and on a guest', () => {
    expect(() => createCluster().setMetadata({})).toThrow(ClusterNotStartedError);
    const guest = virtualWorld().node(A, { isGuest: true }).cluster;
    expect(() => guest.setMetadata({})).toThrow('leave it out for a guest');
  });
});

describe('`availableNodes$` omits a connected node', () => {
  test('while its heartbeats are overdue', async () => {
    const { sim, lists } = await watched();
    sim.freeze('n2');
    sim.run(9_500);
    expect(lists.available).toEqual(['replica', '']);
    sim.thaw();
    sim.run(6_000);
    expect(lists).toEqual({ available: ['replica', '', 'replica'], connected: ['replica'] });
  });

  test('from the moment that it calls `stop`', async () => {
    const { sim, n2, lists } = await watched();
    void (await addWorker(sim, 'n2')).ask(3_000);
    void n2.stop();
    await sim.advance(10);
    expect(lists).toEqual({ available: ['replica', ''], connected: ['replica'] });
  });

  test('once it has been drained by a management command, also on a peer that connects later', async () => {
    const { sim, n2, lists } = await watched();
    sim.resetLinks('n1', 'n2');
    await sim.settle(ActorsOwner.internals(n2.actors)?.actors.manager?.handOver());
    sim.run(10_000);
    expect(lists).toEqual({ available: ['replica', ''], connected: ['replica', '', 'replica'] });
  });

  test.each([
    ['one round trip', false, 10],
    ['250 ms for a frozen peer', true, 250],
  ])(
    'once it has received a stop signal, and announcing that takes %s',
    async (_, isFrozen, waitMs) => {
      const announcers = new Map();
      const { sim, lists } = await watched({
        ports: ({ name }) => ({
          stopOnSignals: ({ announce }) => {
            announcers.set(name, announce);
            return () => {};
          },
        }),
      });
      if (isFrozen) sim.freeze('n1');
      expect(await timeOf(sim, announcers.get('n2')())).toBe(waitMs);
      expect(lists.available.at(-1)).toBe(isFrozen ? 'replica' : '');
    },
  );
});
