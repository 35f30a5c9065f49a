import { describe, expect, it } from 'vitest';
import {
  createActor,
  createMachine,
  fromCallback,
  type InspectionEvent,
  SimulatedClock,
  sendTo,
} from 'xstate';
import type { Ref } from '../../../src/actors/refs/ref.ts';
import { InspectorFilter } from '../../../src/api/reports/inspector-filter.ts';
import type { ClusterEvent } from '../../../src/inspect/events.ts';
import { seedMachine } from '../../../src/machines/seed.ts';
import { A, B, virtualWorld } from '../virtual-nodes.ts';

/** Two connected nodes; both are inspected. */
async function inspectedPair() {
  const world = virtualWorld();
  const [a, b] = [world.node(A), world.node(B)];
  const seen = { a: [] as InspectionEvent[], b: [] as InspectionEvent[] };
  await world.start(a, { host: A, inspect: (event) => seen.a.push(event) });
  await world.start(b, {
    host: B,
    seeds: ['a@10.0.0.1:4369'],
    inspect: { next: (event) => seen.b.push(event) },
  });
  await world.advance(5);
  return { world, a, b, seen };
}

const created = (events: readonly InspectionEvent[]) =>
  events.filter(({ type }) => type === '@xstate.actor').map(({ actorRef }) => actorRef);

/** The name of an actor in an inspector. */
const idOf = (actorRef: object): unknown => Reflect.get(actorRef, 'id');

describe('the inspector in the option `inspect`', () => {
  it("receives the node's own statecharts, first the root, which is named after the node id", async () => {
    const { seen } = await inspectedPair();
    expect(created(seen.b).map(idOf)).toEqual([
      'cluster@b@10.0.0.2:4369',
      'seed:a@10.0.0.1:4369',
      'peer:a@10.0.0.1:4369',
    ]);
    expect(created(seen.b)[0]?.sessionId).toBe(seen.b[0]?.rootId);
  });

  it('receives every event of the statechart for a connecting peer', async () => {
    const { seen } = await inspectedPair();
    const steps = seen.b.flatMap((event) => {
      const isPeer = idOf(event.actorRef) === 'peer:a@10.0.0.1:4369';
      return isPeer && event.type === '@xstate.event' ? [event.event.type] : [];
    });
    expect(steps).toEqual(['xstate.init', 'session', 'heartbeat']);
  });

  it('sees session ids that no other node uses, also in references to parents and senders', async () => {
    const { seen } = await inspectedPair();
    const ids = (events: readonly InspectionEvent[]) =>
      new Set(events.flatMap(({ actorRef, rootId }) => [actorRef.sessionId, rootId]));
    const [idsOfA, idsOfB] = [ids(seen.a), ids(seen.b)];
    expect(idsOfA.size).toBeGreaterThan(1);
    expect([...idsOfA].filter((id) => idsOfB.has(id))).toEqual([]);
    for (const events of [seen.a, seen.b]) {
      const known = ids(events);
      for (const actorRef of created(events)) {
        const parent: unknown = Reflect.get(actorRef, '_parent');
        if (typeof parent !== 'object' || parent === null) continue;
        expect(known).toContain(Reflect.get(parent, 'sessionId'));
      }
      for (const event of events) {
        if (event.type !== '@xstate.event' || !event.sourceRef) continue;
        expect(known).toContain(event.sourceRef.sessionId);
      }
    }
  });

  it('receives the charts of spawned actors and their children', async () => {
    const { world, a, b, seen } = await inspectedPair();
    const before = created(seen.b).length;
    const child = createMachine({ id: 'child' });
    const machine = createMachine({
      types: { events: {} as { readonly type: 'tell'; readonly to: Ref } },
      invoke: { src: child, id: 'kid' },
      on: { tell: { actions: sendTo(({ event }) => event.to, { type: 'told' }) } },
    });
    b.cluster.actors.behaviors.register('parent', machine);
    const spawned = a.cluster.actors.spawn('parent', {
      on: b.cluster.getLocalNodeId(),
      id: 'mine',
    });
    await world.advance(5);
    const ref = await spawned;
    const [parent, kid, ...others] = created(seen.b).slice(before);
    expect([parent, kid].map((actor) => actor && idOf(actor))).toEqual(['mine', 'kid']);
    expect(others).toEqual([]);
    expect(kid && Reflect.get(kid, '_parent')).toBe(parent);
    expect(parent && Reflect.get(parent, '_parent').sessionId).toBe(seen.b[0]?.rootId);
    ref.send({ type: 'tell', to: ref });
    await world.advance(5);
    const told = seen.b.find(
      (event) => event.type === '@xstate.event' && event.event.type === 'told',
    );
    expect(told && idOf(told.actorRef)).toBe(ref.id);
  });

  it('sees the root actor renamed at each start, with only the node name if the port cannot be bound', async () => {
    const world = virtualWorld();
    const [first, second] = [world.node(A), world.node(A)];
    const seen: string[] = [];
    const inspect = (event: InspectionEvent) => {
      if (event.type === '@xstate.actor') seen.push(String(idOf(event.actorRef)));
    };
    await world.start(first, { host: A });
    const refused = second.cluster.start({ nodeName: 'late', host: A, inspect }).catch((e) => e);
    await world.advance(5);
    expect(await refused).toMatchObject({ reason: 'port_in_use' });
    await world.start(second, { nodeName: 'late', host: A, port: 4370, inspect });
    expect(seen).toEqual(['cluster@late', 'cluster@late@10.0.0.1:4370']);
  });

  it('is not shown the retries of a seed that is the node itself, but sees that seed again once it leads to another node', () => {
    const filter = new InspectorFilter();
    const [clock, states] = [new SimulatedClock(), [] as unknown[]];
    const seed = createActor(seedMachine.provide({ actors: { round: fromCallback(() => {}) } }), {
      clock,
      input: { seed: 'balancer:4369', silenceLimitMs: 1_000, backoff: () => 10 },
      inspect: (event) => {
        const passed = filter.pass(event);
        if (passed?.type === '@xstate.snapshot') states.push(Reflect.get(passed.snapshot, 'value'));
      },
    }).start();
    for (let round = 0; round < 3; round++) {
      seed.send({ type: 'round.self' });
      clock.increment(10);
    }
    seed.send({ type: 'round.met', nodes: [] });
    expect(states).toEqual(['dialing', 'itself', 'held']);
  });

  const fail = () => {
    throw new Error('mine');
  };

  it.each([
    ['throws', fail],
    ['rejects', async () => fail()],
  ])('that %s does not affect the node, and is reported once', async (_, inspect) => {
    const world = virtualWorld();
    const [a, b] = [world.node(A), world.node(B)];
    const events: ClusterEvent[] = [];
    b.cluster.events$.subscribe((event) => events.push(event));
    await world.start(a, { host: A });
    await world.start(b, { host: B, seeds: ['a@10.0.0.1:4369'], inspect });
    await world.advance(5);
    expect(b.cluster.getConnectedNodeCount()).toBe(1);
    b.cluster.stop();
    await world.advance(20);
    expect(b.cluster.getStatus()).toBe('stopped');
    expect(events.filter(({ type }) => type === 'observer.failed')).toEqual([
      { type: 'observer.failed', observer: 'inspect', error: new Error('mine') },
    ]);
  });

  it('receives nothing after the node is restarted without the option', async () => {
    const { world, b, seen } = await inspectedPair();
    b.cluster.stop();
    await world.advance(20);
    await world.start(b, { host: B });
    const before = seen.b.length;
    await world.advance(2_000);
    expect(seen.b).toHaveLength(before);
  });
});

describe('the internal XState actors of a node', () => {
  it('are available as `cluster.actor` at all times, and from `peerActor` while the peer is known', async () => {
    const { world, a, b } = await inspectedPair();
    expect(a.cluster.actor.getSnapshot().value).toBe('running');
    const peer = a.cluster.peerActor('b@10.0.0.2:4369');
    expect(peer?.getSnapshot().matches({ connected: 'alive' })).toBe(true);
    expect(a.cluster.peerActor('x@10.0.0.9:1')).toBeUndefined();
    b.cluster.stop();
    await world.advance(20);
    expect(b.cluster.actor.getSnapshot().value).toBe('stopped');
    expect(b.cluster.peerActor('a@10.0.0.1:4369')).toBeUndefined();
  });
});
