/**
 * Identical creations that have waited for a worker start a job only once, however many there are.
 */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { type AnyKind, defineKind, entities } from '../../../src/durable/index.ts';
import { sequence } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { upTo } from './entity-nodes.ts';

/** The node n1 stores creations, and n2 serves the kind while it runs. */
async function withWorker(machine: AnyKind['machine']) {
  const troubles: string[] = [];
  const sim = createSimulation({
    seed: 1,
    nodes: ['n1', 'n2'].map((name) => ({ name, seeds: ['n1', 'n2'] })),
    onStart: ({ cluster, name }) => {
      if (name === 'n2') entities(cluster, defineKind({ name: 'purges', machine }));
      cluster.events$.subscribe((event) => {
        if (event.type === 'entity.troubled') troubles.push(event.code);
      });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  await sim.advance(3_000);
  const purges = entities<AnyKind>(
    sim.node('n1').cluster,
    { name: 'purges' },
    { store: sim.store },
  );
  return {
    sim,
    troubles,
    add(count: number, input: object, ifExists: 'keep' | 'replaceFinished' = 'replaceFinished') {
      const create = () => purges.create('cache', input, { wait: false, ifExists });
      return sim.settle(Promise.all(upTo(count).map(create)));
    },
    async work() {
      sim.start('n2');
      await sim.advance(8_000);
      await sim.settle(sim.node('n2').cluster.stop());
      sim.kill('n2');
    },
  };
}

async function withJob() {
  const runs: string[] = [];
  const keys = new Set<string>();
  const machine = sequence<{ path: string }>()
    .step('purge', async ({ input, key }) => {
      runs.push(input.path);
      keys.add(key);
    })
    .done();
  return { runs, keys, ...(await withWorker(machine)) };
}

test.for([
  [257, 0],
  [700, 0],
  [150, 20_000],
] as const)(
  '%i identical waiting creations with %i bytes of padding run the job once, whether it is new or replaces a finished one',
  async ([count, bytes]) => {
    const { runs, add, work, troubles } = await withJob();
    for (const path of ['/a', '/b']) {
      await add(count, { path, padding: 'x'.repeat(bytes) });
      await work();
    }
    expect(runs).toEqual(['/a', '/b']);
    expect(troubles).toEqual([]);
  },
);

test('a creation with a different input still runs if it waits behind 600 identical ones', async () => {
  const { runs, add, work } = await withJob();
  await add(600, { path: '/a' });
  await add(1, { path: '/b' });
  await work();
  expect(runs).toEqual(['/a', '/b']);
});

test('a machine that finishes as soon as it starts runs once for each waiting creation', async () => {
  let runs = 0;
  const entry = () => {
    runs += 1;
  };
  const { add, work } = await withWorker(
    createMachine({ initial: 'over', states: { over: { type: 'final', entry } } }),
  );
  await add(270, {});
  await work();
  expect(runs).toBe(270);
});

test("a crash while duplicate creations are being deleted does not lose the job's run", async () => {
  const { sim, runs, keys, add, work } = await withJob();
  await add(1, { path: '/a' });
  await work();
  await add(1, { path: '/b' });
  await add(600, { path: '/b' }, 'keep');
  const open = sim.store.open.bind(sim.store);
  let hasDeleted = false;
  sim.store.open = async (...args) => {
    const session = await open(...args);
    const write = session.write.bind(session);
    session.write = async (request) => {
      const isStored = await write(request);
      if (hasDeleted || !request.ran?.length) return isStored;
      hasDeleted = true;
      return new Promise(() => {});
    };
    return session;
  };
  sim.start('n2');
  await sim.until(() => hasDeleted, { withinMs: 20_000 });
  sim.kill('n2');
  expect(runs).toEqual(['/a']);
  await work();
  expect([runs, keys.size]).toEqual([['/a', '/b'], 2]);
});
