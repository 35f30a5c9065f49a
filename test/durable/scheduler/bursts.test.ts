/** Timers, retries and events of a kind whose inbox has a burst of creations. */
import { expect, onTestFinished, test } from 'vitest';
import { enqueueActions, setup } from 'xstate';
import { defineKind, type EntityStore, entities } from '../../../src/durable/index.ts';
import { entity, runEntity, startEntity, step } from '../../../src/machine.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { wrapped } from '../store/changes.ts';

const BURST = 1_500;
const keys = Array.from({ length: BURST }, (_, n) => `job${n}`);

/** `n1` writes one task every `writeMs`, so a burst lasts 30 seconds by default. `n2` only calls. */
async function world(writeMs = 20) {
  const created: string[] = [];
  const finished: string[] = [];
  const flaky = step(
    async ({ attempt }) => {
      if (attempt === 1) throw new Error('not yet');
    },
    { minDelayMs: 4_000, maxDelayMs: 4_000 },
  );
  const named = (prefix: string) => ({
    guard: ({ context }: { context: { key: string } }) => context.key.startsWith(prefix),
    target: prefix,
  });
  const machine = setup({
    types: { context: {} as { key: string } },
    actors: { flaky },
  }).createMachine({
    context: ({ input }) => ({ key: String(input) }),
    entry: enqueueActions(({ context }) => void created.push(context.key)),
    on: { close: '.closed' },
    initial: 'new',
    states: {
      new: { always: [named('near'), named('far'), named('retry')] },
      near: { after: { 4000: 'closed' } },
      far: { after: { 130000: 'closed' } },
      retry: { invoke: { id: 'flaky', src: 'flaky', onDone: 'closed' } },
      closed: { entry: ({ context }) => void finished.push(context.key) },
    },
  });
  const tasks = defineKind({ name: 'tasks', machine, idleMs: 100, input: (key) => key });
  const parent = setup({ actors: { child: runEntity('tasks', { cancel: null }) } }).createMachine({
    on: {
      close: {
        actions: enqueueActions(({ enqueue }) =>
          enqueue.sendTo(entity('tasks', 'open'), { type: 'close' }),
        ),
      },
      start: { actions: keys.map((key) => startEntity('tasks', () => ({ key, input: key }))) },
      run: {
        actions: enqueueActions(({ enqueue, event }) => {
          for (const key of event.keys)
            enqueue.spawnChild('child', { id: key, input: { key, input: key } });
        }),
      },
    },
  });
  const parents = defineKind({ name: 'parents', machine: parent, input: () => undefined });
  let freeAt = 0;
  const open: EntityStore['open'] = async (cluster, clock) => {
    const session = await sim.store.open(cluster, clock);
    const write = session.write.bind(session);
    session.write = async (request) => {
      if (request.kind !== 'tasks') return write(request);
      freeAt = Math.max(freeAt, clock.now()) + writeMs;
      await new Promise<void>((resolve) => clock.setTimeout(resolve, freeAt - clock.now()));
      return write(request);
    };
    return session;
  };
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onStart: ({ cluster, name }) => {
      const store: EntityStore = wrapped<EntityStore>(sim.store, { open });
      if (name === 'n1') for (const kind of [tasks, parents]) entities(cluster, kind, { store });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  await sim.advance(2_000);
  // biome-ignore lint/suspicious/noExplicitAny: the events have no declared types
  const of = (name: string, node = 'n2'): any => entities(sim.node(node).cluster, { name });
  const all = (calls: Promise<unknown>[]) => sim.settle(Promise.all(calls));
  const create = (key: string) => sim.settle(of('tasks').create(key, key));
  const bursts = {
    create: (prefix = '') =>
      all(keys.map((key) => of('tasks').create(prefix + key, key, { wait: false }))),
    'create on the owner': () =>
      all(keys.map((key) => of('tasks', 'n1').create(key, key, { wait: false }))),
    startEntity: () => sim.settle(of('parents').get('p').ask({ type: 'start' })),
    runEntity: () =>
      all(
        [0, 1, 2].map((n) =>
          of('parents')
            .get(`p${n}`)
            .post({ type: 'run', keys: keys.slice(500 * n, 500 * n + 500) }),
        ),
      ),
  };
  return { sim, of, create, bursts, created, finished };
}

test('the poll for distant timers continues during a burst', async () => {
  const { sim, create, bursts, created, finished } = await world(100);
  await create('far');
  await sim.advance(1_000);
  await bursts.create();
  await bursts.create('more');
  await sim.advance(135_000);
  expect(finished).toEqual(['far']);
  expect(created.length).toBeLessThan(BURST);
});

test('a timer and a retry fire during a burst', async () => {
  const { sim, create, bursts, created, finished } = await world();
  await create('near');
  await create('retry');
  await bursts.create();
  await sim.advance(7_000);
  expect(finished.toSorted()).toEqual(['near', 'retry']);
  expect(created.length).toBeLessThan(BURST / 2);
});

test.for([
  ['create', 'n2'],
  ['create on the owner', 'n1'],
  ['startEntity', 'an entity'],
  ['runEntity', 'n2'],
] as const)('behind a burst of %s, an event from %s runs within seconds', async ([how, from]) => {
  const { sim, of, create, bursts, created, finished } = await world();
  await create('open');
  await bursts[how]();
  await sim.advance(1_000);
  const target = from === 'an entity' ? of('parents').get('q') : of('tasks', from).get('open');
  await sim.settle(target.post({ type: 'close' }));
  await sim.advance(3_000);
  expect(finished).toEqual(['open']);
  expect(created.length).toBeLessThan(BURST / 2);
});

test('a post that creates its entity, or follows a waiting creation, passes no creation', async () => {
  const { sim, of, bursts, created, finished } = await world();
  await bursts.create();
  for (const key of ['job1400', 'new']) {
    await sim.settle(of('tasks').get(key).post({ type: 'close' }));
  }
  await sim.advance(10_000);
  expect(finished).toEqual([]);
  await sim.advance(30_000);
  expect(finished).toEqual(['job1400', 'new']);
  expect(created).toHaveLength(BURST + 1);
});
