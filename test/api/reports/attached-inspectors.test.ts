/** `attachInspector` shows a node that is already running. */
import { expect, onTestFinished, test } from 'vitest';
import type { InspectionEvent } from 'xstate';
import { rooms } from '../../../src/rooms/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { busyNode, machine, nameOf } from './attached-inspectors.fixtures.ts';

/** Collects what an inspector receives. */
class Recording {
  readonly events: InspectionEvent[] = [];
  readonly next = (event: InspectionEvent) => void this.events.push(event);

  get actors(): string[] {
    return this.events.filter(({ type }) => type === '@xstate.actor').map(nameOf);
  }

  /** The contexts or states of an actor's snapshots. */
  snapshots(name: string, field: 'context' | 'value'): unknown[] {
    return this.events.flatMap((event) =>
      event.type === '@xstate.snapshot' && nameOf(event) === name
        ? [Reflect.get(event.snapshot, field)]
        : [],
    );
  }
}

test('an attached inspector gets the same actors as the option `inspect`, the root first', async () => {
  const [early, late] = [new Recording(), new Recording()];
  const { cluster } = await busyNode({ inspect: early });
  cluster.attachInspector(late);
  const prefix = late.events[0]?.rootId.split('/')[0] ?? '';
  const ofNode = early.events.filter(({ rootId }) => rootId.startsWith(prefix));
  const idsIn = (events: InspectionEvent[]) =>
    events
      .filter(({ type }) => type === '@xstate.actor')
      .map((event) => `${nameOf(event)} ${event.actorRef.sessionId}`)
      .sort();
  expect(idsIn(late.events)).toEqual(idsIn(ofNode));
  expect(late.actors[0]).toBe(`cluster@${cluster.getLocalNodeId()}`);
  expect(late.actors).toEqual(
    expect.arrayContaining(['games/g1', 'carts/c1', 'helper', expect.stringMatching(/^lease:/)]),
  );
});

test('an attached inspector gets the current state and then each change, with secrets redacted only for entities', async () => {
  const { sim, cluster, room, cart } = await busyNode();
  const seen = new Recording();
  cluster.attachInspector(seen);
  await sim.settle(Promise.all([room.ask({ type: 'add' }), cart.ask({ type: 'add' })]));
  expect(seen.snapshots(`cluster@${cluster.getLocalNodeId()}`, 'value')).toEqual(['running']);
  expect(seen.snapshots('games/g1', 'context')).toEqual([
    { password: 'hunter2', count: 1 },
    { password: 'hunter2', count: 2 },
  ]);
  expect(seen.snapshots('carts/c1', 'context')).toEqual([
    { password: '[hidden]', count: 1 },
    { password: '[hidden]', count: 2 },
  ]);
});

test('a machine that starts after `attachInspector` is reported to the inspector once, with its children', async () => {
  const { sim, cluster, games, carts } = await busyNode();
  const seen = new Recording();
  cluster.attachInspector(seen.next);
  seen.events.length = 0;
  await sim.settle(games.create('g2'));
  await sim.settle(carts.create('c2'));
  expect(seen.actors).toEqual(['games/g2', 'helper', 'carts/c2', 'helper']);
  expect(seen.snapshots('carts/c2', 'context')).toEqual([{ password: '[hidden]', count: 0 }]);
});

test('detaching one inspector leaves the other, and a later one gets each event once', async () => {
  const { sim, cluster, room } = await busyNode();
  const [first, second, third] = [new Recording(), new Recording(), new Recording()];
  const add = () => sim.settle(room.ask({ type: 'add' }));
  const [detachFirst, detachSecond] = [first, second].map((each) => cluster.attachInspector(each));
  detachFirst?.();
  await add();
  detachSecond?.();
  await add();
  cluster.attachInspector(third)();
  cluster.attachInspector(third);
  await add();
  const counts = (seen: Recording) =>
    seen.snapshots('games/g1', 'context').map((context) => Object(context).count);
  expect([first, second, third].map(counts)).toEqual([[1], [1, 2], [3, 3, 4]]);
});

test('an inspector that throws is reported once, and the machines continue', async () => {
  const { cluster } = await LocalNode.start({ nodeName: 'a' });
  const room = await rooms(cluster, { name: 'games', machine }).create('g1');
  const failures: string[] = [];
  cluster.events$.subscribe((event) => {
    if (event.type === 'observer.failed') failures.push(event.observer);
  });
  cluster.attachInspector(() => {
    throw new Error('socket closed');
  });
  await room.ask({ type: 'add' });
  expect(await room.snapshot()).toMatchObject({ context: { count: 1 } });
  expect(failures).toEqual(['attachInspector']);
});

test.each([undefined, {}, { inspect: () => {} }])(
  '`attachInspector` refuses %j, which is not an observer',
  async (bad) => {
    const sim = createSimulation({ seed: 1, nodes: 1 });
    onTestFinished(() => sim.dispose());
    sim.start();
    expect(() => sim.node('n1').cluster.attachInspector(bad as never)).toThrow(
      expect.objectContaining({
        name: 'InvalidArgumentError',
        message: expect.stringContaining('observer must be a function or an observer'),
      }),
    );
  },
);

test.each([
  [['carts'], ['carts/c1', 'helper', 'carts/a/b', 'helper']],
  [
    ['carts/a/b', 'games/g1'],
    ['games/g1', 'helper', 'carts/a/b', 'helper'],
  ],
  [['games'], ['games/g1', 'helper', 'games/g2', 'helper']],
  [
    ['entity:carts/c1', 'keyed:games/g1'],
    ['carts/c1', 'helper', 'games/g1', 'helper'],
  ],
  [['counter'], [expect.stringContaining('/x:'), 'helper']],
  [['cart', 'carts/c'], []],
])(
  'with `only: %j`, an inspector gets just those charts, whether they start before or after it',
  async (only, actors) => {
    const { sim, cluster, games, carts, room, cart } = await busyNode();
    const seen = new Recording();
    cluster.attachInspector(seen, { only });
    // This makes the node follow all actors.
    cluster.attachInspector(() => {});
    await sim.settle(games.create('g2'));
    await sim.settle(carts.create('a/b'));
    await sim.settle(Promise.all([room.ask({ type: 'add' }), cart.ask({ type: 'add' })]));
    expect(seen.actors).toEqual(actors);
    expect(seen.events.map(nameOf).filter((name) => !seen.actors.includes(name))).toEqual([]);
  },
);

test("with `only: ['cluster']`, an inspector gets the lifecycle, the peers and the leases", async () => {
  const { cluster } = await busyNode();
  const seen = new Recording();
  cluster.attachInspector(seen, { only: ['cluster'] });
  const sorts = new Set(seen.actors.map((name) => name.replace(/[@:].*/, '')));
  expect([...sorts].sort()).toEqual(['cluster', 'lease', 'peer']);
});

test('a chart has no parent for an inspector that does not get the lifecycle chart', async () => {
  const { cluster } = await busyNode();
  const parentWith = (only: string[]) => {
    const seen = new Recording();
    cluster.attachInspector(seen, { only });
    const room = seen.events.find((event) => nameOf(event) === 'games/g1');
    return Reflect.get(room?.actorRef ?? {}, '_parent');
  };
  expect(parentWith(['games', 'cluster'])).toEqual({ sessionId: expect.any(String) });
  expect(parentWith(['games'])).toBeUndefined();
});

test.each([
  [{ only: 'cluster' }, 'only must be a list of at least one name'],
  [{ only: [] }, 'only must be a list of at least one name'],
  [{ only: null }, 'only must be a list of at least one name'],
  [{ only: ['cluster', ''] }, 'only must contain names'],
  [{ only: [{ name: 'carts' }] }, 'only must contain names'],
  [{ onyl: ['cluster'] }, 'onyl'],
  [['cluster'], 'options must be an object'],
])('`attachInspector` refuses the options %j', (options, text) => {
  const { cluster } = new LocalNode({ nodeName: 'a' });
  expect(() => cluster.attachInspector(() => {}, options as object)).toThrow(
    expect.objectContaining({
      name: 'InvalidArgumentError',
      message: expect.stringContaining(text),
    }),
  );
});
