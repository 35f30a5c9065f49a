import { describe, expect, it } from 'vitest';
import { addWorker, outcomeOf, services } from './services.ts';

/** Workers on n2, n3 and n4. The node n1 suspects the given ones, which have lost power. */
async function withSuspects(...names: string[]) {
  const { sim, actorsOf } = await services({ nodes: 4 });
  for (const name of ['n2', 'n3', 'n4']) await addWorker(sim, name);
  const workers = actorsOf('n1').group('workers');
  const keys = [...'abcdefghijkl'];
  const askKeys = () =>
    sim.settle(
      Promise.all(keys.map((key) => outcomeOf(workers.ask(0, { by: { key }, timeoutMs: 50 })))),
    );
  const owners = await askKeys();
  const charts = names.map((name) => sim.node('n1').cluster.peerActor(sim.node(name).id));
  sim.kill(names, { power: false });
  await sim.until(() =>
    charts.every((chart) => chart?.getSnapshot().matches({ connected: 'suspect' })),
  );
  return { sim, workers, owners, askKeys };
}

describe('a group with a member on a node whose heartbeats are overdue', () => {
  it.each(['roundRobin', 'leastPending'] as const)(
    'spreads asks with `by: %s` over the other members',
    async (by) => {
      const { sim, workers } = await withSuspects('n3');
      const replies = await sim.settle(
        Promise.all([0, 0, 0, 0, 0, 0].map((ms) => workers.ask(ms, { by }))),
      );
      expect(replies.sort()).toEqual(['n2', 'n2', 'n2', 'n4', 'n4', 'n4']);
    },
  );

  it('keeps routing the keys of that member to it, so that those asks time out', async () => {
    const { owners, askKeys } = await withSuspects('n3');
    expect(owners).toContain('n3');
    expect(await askKeys()).toEqual(
      owners.map((name) => (name === 'n3' ? 'timeout, maybe' : name)),
    );
  });

  it.each(['roundRobin', 'leastPending'] as const)(
    'still asks such a member with `by: %s` if the nodes of all members are overdue',
    async (by) => {
      const { sim, workers } = await withSuspects('n2', 'n3', 'n4');
      const asked = outcomeOf(workers.ask(0, { by, timeoutMs: 50 }));
      expect(await sim.settle(asked)).toBe('timeout, maybe');
    },
  );
});

describe('a node that restarts every two seconds', () => {
  it.each([
    ['stop', []],
    ['kill', [1_000, 2_000, 4_000, 8_000]],
  ] as const)(
    'after a %s each time has its `nodeUp` events delayed by %j ms',
    async (end, expected) => {
      const { sim } = await services({ nodes: 2 });
      const holds: number[] = [];
      sim.node('n1').cluster.events$.subscribe((event) => {
        if (event.type === 'node.held') holds.push(event.holdMs);
      });
      for (let restarts = 0; restarts < 6; restarts += 1) {
        sim[end]('n2');
        await sim.advance(500);
        sim.start('n2');
        await sim.advance(1_500);
      }
      expect(holds).toEqual(expected);
    },
  );
});
