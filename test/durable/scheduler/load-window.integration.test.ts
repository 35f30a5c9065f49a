import { expect, test } from 'vitest';
import { assign, createMachine, fromPromise } from 'xstate';
import { defineKind, type EntityStore, entities } from '../../../src/durable/index.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { KindNode } from '../entities/kind-node.ts';
import { wrapped } from '../store/changes.ts';

test.for([
  [1, 32],
  [6, 138],
])(
  'a node that answers a caller loads the due entities of %i kinds %i at a time',
  async ([length = 0, expected]) => {
    let [loading, most] = [0, 0];
    const count = (change: number) => {
      loading += change;
      most = Math.max(most, loading);
      return {};
    };
    // The first action runs in the transition, and the second one after its write.
    const actions = [assign(() => count(1)), () => void count(-1)];
    const machine = createMachine({ after: { 10000: { actions } } });
    const plans = Array.from({ length }, (_, n) =>
      defineKind({ name: `plans${n}`, machine, idleMs: 10 }),
    );
    const carts = defineKind({
      name: 'carts',
      machine: createMachine({ on: { add: {} } }),
      input: () => undefined,
    });
    const site = await KindNode.start([...plans, carts]);
    const keys = Array.from({ length: 100 }, (_, n) => `${n}`);
    await site.sim.settle(
      Promise.all(plans.flatMap((kind) => keys.map((key) => site.of(kind).create(key)))),
    );
    await site.sim.advance(9_500);
    await site.ask(carts, 'c', 'add');
    expect([loading, most]).toEqual([0, expected]);
  },
);

/** `pinged` has the keys that have run `ping`. After `go`, an entity awaits a promise forever. */
function jobKind(pinged: string[]) {
  const machine = createMachine({
    initial: 'new',
    on: { ping: { actions: ({ event }) => void pinged.push(event.key) } },
    states: {
      new: { on: { go: 'busy' } },
      busy: { invoke: { src: fromPromise(() => new Promise(() => {})) } },
    },
  });
  return defineKind({ name: 'jobs', machine, input: () => undefined });
}

test('entities whose reads keep failing do not block the load window', async () => {
  const pinged: string[] = [];
  const jobs = jobKind(pinged);
  const site = await KindNode.start([]);
  const open: EntityStore['open'] = async (cluster, clock) => {
    const session = await site.sim.store.open(cluster, clock);
    const read = session.read.bind(session);
    session.read = (request) =>
      request.key === 'good'
        ? read(request)
        : Promise.reject(new StoreError('memory', 'refused', 'undone'));
    return session;
  };
  const { sim } = site;
  const served = entities(sim.node('n1').cluster, jobs, {
    store: wrapped<EntityStore>(sim.store, { open }),
  });
  const post = (key: string) => served.get(key).post({ type: 'ping', key });
  await sim.settle(Promise.all(Array.from({ length: 50 }, (_, n) => post(`${n}`))));
  await sim.advance(500);
  await sim.settle(post('good'));
  await sim.advance(3_000);
  expect(pinged).toEqual(['good']);
});

test('entities in crash-loop isolation do not block the load window', async () => {
  const pinged: string[] = [];
  const jobs = jobKind(pinged);
  const site = await KindNode.start([jobs]);
  const { sim } = site;
  const job = (key: string) => site.of(jobs).get(key);
  await sim.settle(
    Promise.all(Array.from({ length: 150 }, (_, n) => job(`${n}`).ask({ type: 'go' }))),
  );
  for (let crashes = 0; crashes < 4; crashes += 1) {
    sim.kill('n1', { power: false });
    sim.start('n1');
    await sim.settle(job('good').snapshot(), { withinMs: 60_000 });
    await sim.advance(1_500);
  }
  expect(site.troubles[0]).toContain('Crash-loop isolation');
  await sim.settle(job('good').post({ type: 'ping', key: 'good' }));
  await sim.advance(500);
  expect(pinged).toEqual(['good']);
});
