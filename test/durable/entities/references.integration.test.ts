import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { ASKER, Service } from './service.ts';

const IDLE_MS = 100;
const NEXT = { type: 'next' } as const;

test('monitors and `snapshots$` continue while the entity sleeps and moves', async () => {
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
