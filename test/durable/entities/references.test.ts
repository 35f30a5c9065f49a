/** The reference from `get(key)` reaches its entity, wherever that runs. */
import { expect, expectTypeOf, test } from 'vitest';
import { assign, sendTo, setup } from 'xstate';
import { type EntityRef, entities } from '../../../src/durable/index.ts';
import { createTestCluster } from '../../../src/testing/index.ts';
import { counter } from './machines.ts';
import { ASKER, Service } from './service.ts';

const IDLE_MS = 100;
const NEXT = { type: 'next' } as const;

test('monitors and `snapshots$` continue while the entity sleeps and moves', {
  tags: 'slow',
}, async () => {
  /** The nodes that have started the machine, in order. Each start has a different `self`. */
  const starts = new Map<object, string>();
  const service = await Service.start({
    nodes: ['n1', 'n2'],
    kinds: ({ name }) => {
      const parcel = setup({
        types: {} as { context: { readonly key: string }; events: typeof NEXT },
        actions: { note: ({ self }) => void starts.set(self, name) },
      }).createMachine({
        context: ({ input }) => Object(input),
        initial: 'packed',
        states: {
          packed: { on: { next: { target: 'sent', actions: 'note' } } },
          sent: { on: { next: { target: 'near', actions: 'note' } } },
          near: { on: { next: { target: 'far', actions: 'note' } } },
          far: { on: { next: { target: 'home', actions: 'note' } } },
          home: { type: 'final' },
        },
        output: ({ context }) => `${context.key} is signed for`,
      });
      return [{ name: 'parcels', machine: parcel, idleMs: IDLE_MS }];
    },
  });
  const { simulation } = service;
  const { actors } = simulation.node(ASKER).cluster;
  const parcels = service.of('parcels');
  const ref = parcels.get('p');
  const news: unknown[] = [];
  actors.monitor(ref, ({ reason, output }) => news.push([reason, output]));
  actors.down$(ref).subscribe(({ reason }) => news.push(reason));
  ref.snapshots$.subscribe((state) => news.push(Object(state).value));
  const next = async () => {
    await simulation.settle(ref.ask(NEXT));
    return [...starts.values()].at(-1) ?? '';
  };

  const first = await next();
  await simulation.advance(5 * IDLE_MS);
  expect(await next()).toBe(first);
  simulation.stop(first);
  const second = await next();
  simulation.start(first);
  await simulation.advance(1_000);
  expect(news).toEqual(['sent', 'near', 'far']);
  simulation.kill(second);
  expect(await next()).toBe(first);
  await simulation.advance(100);
  expect([...starts.values()]).toEqual([first, first, second, first]);
  expect(news.slice(3)).toHaveLength(3);
  expect(news.slice(3)).toEqual(
    expect.arrayContaining(['home', 'normal', ['normal', 'p is signed for']]),
  );

  const other = parcels.get('q');
  const ends: unknown[] = [];
  actors.monitor(other, (down) => ends.push(down));
  await simulation.settle(other.ask(NEXT));
  await simulation.settle(parcels.forget('q'));
  await simulation.advance(100);
  expect(ends).toEqual([{ ref: other, reason: 'stopped' }]);
});

test('a reference exposes no node or actor id, and cannot stop the entity', () => {
  const ref = entities<typeof counter>(createTestCluster(), { name: 'counters' }).get('a');
  const names = ['nodeId', 'uid', 'number', 'stop'];
  expect(names.filter((name) => name in ref)).toEqual([]);
  expectTypeOf(ref).not.toHaveProperty('nodeId');
  expectTypeOf(ref).not.toHaveProperty('uid');
  expectTypeOf(ref).not.toHaveProperty('number');
  expectTypeOf<typeof ref.stop>().toBeNever();
});

interface Keep {
  readonly type: 'keep';
  readonly to: EntityRef;
}

/** Keeps a reference, and forwards numbers to it. */
const passer = setup({
  types: {} as {
    context: { readonly to: EntityRef | null };
    events: Keep | { readonly type: 'pass'; readonly number: number };
  },
}).createMachine({
  context: { to: null },
  on: {
    keep: { actions: assign({ to: ({ event }) => event.to }) },
    pass: {
      actions: sendTo(
        ({ context }) => context.to as EntityRef,
        ({ event: { number } }) => ({ type: 'add', number }),
      ),
    },
  },
});

test('a reference in a message or a context still reaches the entity, also once stored', async () => {
  const service = await Service.start({
    nodes: ['n1'],
    kinds: ({ cluster }) => {
      cluster.actors.behaviors.register('passer', passer);
      return [
        { name: 'counters', machine: counter },
        { name: 'passers', machine: passer },
      ];
    },
  });
  const { simulation } = service;
  const to = service.of<typeof counter>('counters').get('a');
  const stored = service.of<typeof passer>('passers').get('p');
  await simulation.settle(stored.ask({ type: 'keep', to }));
  simulation.kill('n1');
  simulation.start('n1');
  await simulation.settle(stored.ask({ type: 'pass', number: 1 }));

  const { actors } = simulation.node(ASKER).cluster;
  const on = simulation.node('n1').id;
  const actor = await simulation.settle(actors.spawn<typeof passer>('passer', { on }));
  actor.send({ type: 'keep', to });
  actor.send({ type: 'pass', number: 2 });
  const { context } = Object(await simulation.settle(actor.snapshot()));
  expect(to.equals(context.to)).toBe(true);
  await simulation.settle(context.to.ask({ type: 'add', number: 3 }));
  expect(await simulation.settle(to.snapshot())).toMatchObject({ context: { numbers: [1, 2, 3] } });
});
