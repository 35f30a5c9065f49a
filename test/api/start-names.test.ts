import { describe, expect, it } from 'vitest';
import type { InspectionEvent, StateValue } from 'xstate';
import type { Simulation } from '../../src/testing/index.ts';
import { leafOf } from '../machines/event-table.ts';
import { addWorker, services, timeOf } from './services.ts';

/** Starts the stopped node n3 again, with n1 as its only seed. */
function restart(sim: Simulation, config: object = { seeds: [sim.node('n1').id] }) {
  const { address, cluster } = sim.node('n3');
  return cluster.start({ nodeName: 'n3', host: address, ...config });
}

async function withoutN3(options = {}) {
  const scene = await services(options);
  const ref = await addWorker(scene.sim, 'n2');
  const { cluster } = scene.sim.node('n3');
  await scene.sim.settle(cluster.stop());
  return { ...scene, ref, cluster };
}

describe('when start resolves', () => {
  it('the node knows the actor names and groups of a peer that it has learned of only from its seed', async () => {
    const { sim, ref, cluster } = await withoutN3();
    const order: string[] = [];
    cluster.onNodeUp(() => order.push('up'));
    const seen = restart(sim).then(() => {
      order.push('started');
      return [cluster.actors.whereis('n2')?.id, cluster.actors.group('workers').members.length];
    });
    expect(await sim.settle(seen)).toEqual([ref.id, 1]);
    await sim.advance(10);
    expect(order).toEqual(['started', 'up', 'up']);
  });

  it('the node knows the actor names of the peers that it has discovered through the store', async () => {
    const { sim, actorsOf } = await services({
      nodes: ['n1', 'n2', 'n3'].map((name) => ({ name })),
    });
    const start = (name: string) => {
      const { address, cluster } = sim.node(name);
      return cluster.start({
        nodeName: name,
        host: address,
        store: sim.store,
        clusterSecret: 's'.repeat(32),
      });
    };
    sim.stop();
    await sim.advance(100);
    await sim.settle(start('n1'));
    const ref = await addWorker(sim, 'n1');
    expect(await sim.settle(start('n2').then(() => actorsOf('n2').whereis('n1')?.id))).toBe(ref.id);
  });

  it('all names are known, even if they did not fit into the send queue at once', async () => {
    const limits = { maxDataQueueBytes: 65_536, maxMessageBytes: 16_384 };
    const { sim, ref, cluster, actorsOf } = await withoutN3({ config: { limits } });
    const names = Array.from({ length: 1_000 }, (_, index) => `${index}`.padEnd(200, '.'));
    for (const name of names) await sim.settle(actorsOf('n2').register(name, ref));
    const missing = restart(sim).then(() => names.filter((name) => !cluster.actors.whereis(name)));
    expect(await sim.settle(missing)).toEqual([]);
  });
});

describe('a start', () => {
  it('waits for a frozen node only until the join timeout, and succeeds', async () => {
    const { sim } = await withoutN3();
    sim.freeze('n2');
    const config = { seeds: [sim.node('n1').id], joinTimeoutMs: 700 };
    expect(await timeOf(sim, restart(sim, config))).toBe(700);
  });

  it('does not wait for a listed node that refuses the dial', async () => {
    const { sim } = await withoutN3();
    // The seed does not notice the loss, and still lists the node as alive.
    sim.kill('n2', { power: false });
    sim.start('n2', { config: { port: 5_000, clusterName: 'other' } });
    expect(await timeOf(sim, restart(sim))).toBeLessThan(200);
  });

  it('resolves without delay if there are no peers', async () => {
    const { sim } = await withoutN3();
    expect(await timeOf(sim, restart(sim, {}))).toBe(0);
  });

  it.each([
    ['seed.settled', ['n1'], ['binding', 'joining', 'running']],
    ['listener.bound', [], ['binding', 'running']],
  ])(
    'reaches `running` on the event `%s`, through the same statechart states as in earlier releases',
    async (last, names, states) => {
      const { sim } = await withoutN3();
      const seen = new Map<unknown, string>();
      const inspect = (event: InspectionEvent) => {
        if (event.type !== '@xstate.snapshot' || event.actorRef.sessionId !== event.rootId) return;
        const state = 'value' in event.snapshot && leafOf(event.snapshot.value as StateValue);
        if (!seen.has(state)) seen.set(state, event.event.type);
      };
      await sim.settle(restart(sim, { seeds: names.map((name) => sim.node(name).id), inspect }));
      expect([[...seen.keys()], seen.get('running')]).toEqual([states, last]);
    },
  );

  it('reaches `running` under a synchronous simulation run, in which no promise can settle', async () => {
    const { sim } = await withoutN3();
    sim.start('n3');
    sim.run(200);
    expect(sim.node('n3').status).toBe('running');
  });
});
