import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import type { Link, Network, Resolver } from '../../src/ports.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { A, B, virtualWorld } from './virtual-nodes.ts';

describe('after a lost node has expired from the node list', () => {
  it('its host is not looked up again, and no timer for it is left', async () => {
    const world = virtualWorld();
    const names = world.network.resolver({});
    const lookedUp: string[] = [];
    const resolver: Resolver = {
      resolve: (host, done) => {
        lookedUp.push(host);
        return names.resolve(host, done);
      },
    };
    const [a, b] = [world.node(A, { resolver }), world.node(B)];
    const limits = { fullSyncIntervalMs: 5_000, downRetentionMs: 60_000 };
    await world.start(a, { host: A, limits, reconnectMaxDelayMs: 2_000 });
    const { pending } = a.clock;
    await world.start(b, { host: B, seeds: ['a@10.0.0.1:4369'] });
    await world.advance(1_000);
    world.network.vanish(B);
    await world.advance(50_000);
    expect(lookedUp.length).toBeGreaterThan(3);
    await world.advance(50_000);
    expect(a.cluster.getNodes()).toEqual([]);
    lookedUp.length = 0;
    await world.advance(50_000);
    expect(lookedUp).toEqual([]);
    expect(a.clock.pending).toBe(pending);
  });
});

describe('after a session has ended', () => {
  it('no timer for moving it to a newer secret is left', async () => {
    const world = virtualWorld();
    const [a, b] = [world.node(A), world.node(B)];
    const [fresh, old] = ['the new secret of us all', 'the old secret of us all'];
    await world.start(a, { host: A, clusterSecret: [fresh, old], flapDamping: false });
    await world.start(b, { host: B, clusterSecret: old, flapDamping: false });
    const { pending } = a.clock;
    for (let time = 0; time < 10; time += 1) {
      const connected = b.cluster.connect('10.0.0.1:4369');
      await world.advance(50);
      await connected;
      await b.cluster.disconnect('a@10.0.0.1:4369');
      await world.advance(50);
    }
    await world.advance(5_000);
    expect(a.clock.pending).toBe(pending);
  });
});

describe('after a link was replaced repeatedly', () => {
  it('the replaced links are garbage-collected on both sides', async () => {
    const links: WeakRef<Link>[] = [];
    const noted = (link: Link) => void links.push(new WeakRef(link));
    const noting = (network: Network): Network => ({
      dial: (to, done) =>
        network.dial(to, (dialled) => {
          if (dialled.ok) noted(dialled.link);
          done(dialled);
        }),
      listen: (at, handlers) =>
        network.listen(at, {
          listening: (bound) => handlers.listening(bound),
          failed: (error) => handlers.failed(error),
          link: (link) => {
            noted(link);
            handlers.link(link);
          },
        }),
    });
    const secrets = ['the first secret of them all', 'the second secret of them all'];
    const sim = createSimulation({
      nodes: 2,
      config: { clusterSecret: secrets, limits: { secretGraceMs: 1_000 } },
      ports: (_, { network }) => ({ network: noting(network) }),
    });
    sim.start();
    await sim.waitForConvergence();
    for (let renewal = 0; renewal < 10; renewal += 1) {
      secrets.reverse();
      for (const { cluster } of sim.nodes) cluster.setSecrets([...secrets]);
      await sim.advance(10_000);
    }
    // Both ends of each renewal.
    expect(links.length).toBeGreaterThanOrEqual(22);
    await turn();
    setFlagsFromString('--expose-gc');
    // V8 may hold an object for a moment, as while it compiles a function in the background.
    const linksAfterCollection = () => {
      runInNewContext('gc')();
      return links.filter((link) => link.deref() !== undefined).length;
    };
    await expect.poll(linksAfterCollection).toBe(2);
    await sim.dispose();
  });
});
