/**
 * Tests the rules of failure detection, each in a situation that would break a guarantee without
 * the rule. T is the heartbeat timeout, and a witness is a third node that still reaches a silent
 * peer.
 */
import { afterEach, describe, expect, it } from 'vitest';
import type { ClusterConfig } from '../../src/api/config/config.ts';
import type { Link, Network } from '../../src/ports.ts';
import { A, B, C, virtualWorld } from '../api/virtual-nodes.ts';
import { Diary, idOf, stopAll, T } from './liveness.fixtures.ts';

let stop: (() => Promise<void>) | null = null;

afterEach(async () => {
  await stop?.();
  stop = null;
});

async function three(config: Omit<Partial<ClusterConfig>, 'host'> = {}) {
  const world = virtualWorld();
  const nodes = [A, B, C].map((host) => world.node(host));
  const diaries = nodes.map((node) => new Diary(node));
  for (const [index, node] of nodes.entries()) {
    const host = [A, B, C][index] ?? A;
    await world.start(node, { host, seeds: host === A ? [] : [`${A}:4369`], ...config });
  }
  await world.advance(5_000);
  stop = () => stopAll(world, nodes);
  const [a, b, c] = nodes;
  const [ofA, ofB, ofC] = diaries;
  if (!a || !b || !c || !ofA || !ofB || !ofC) throw new Error('three nodes were wanted');
  return { world, a, b, c, ofA, ofB, ofC };
}

describe('a bridge partition: two nodes lose each other, a third reaches both', () => {
  it('is reported as a link fault, and the third node reports no node down', async () => {
    const { world, a, ofA, ofB, ofC } = await three();
    const cutAt = world.clock.now();
    world.network.cut(A, B);
    await world.advance(20 * T);
    expect(ofA.since(cutAt)).toEqual([`down ${idOf('b', B)} heartbeat_timeout`]);
    expect(ofB.since(cutAt)).toEqual([`down ${idOf('a', A)} heartbeat_timeout`]);
    const [fault] = ofA.of('link.fault');
    expect(fault?.event).toEqual({
      type: 'link.fault',
      nodeId: idOf('b', B),
      witnesses: [idOf('c', C)],
    });
    // The timeout still fires after T. The witness only makes it count as a fault of the link
    // instead of the node.
    expect(fault?.atMs).toBeGreaterThanOrEqual(cutAt + T - 1_001);
    expect(fault?.atMs).toBeLessThanOrEqual(cutAt + 1.1 * T);
    expect(ofC.since(cutAt)).toEqual([]);
    // No node had to refute its own death: none was declared dead.
    for (const diary of [ofA, ofB, ofC]) expect(diary.of('health.changed')).toEqual([]);
    expect(a.cluster.getConnectedNodes().map(({ id }) => id)).toEqual([idOf('c', C)]);
  });

  it('is not reported as a link fault if no other node reaches the silent node either', async () => {
    const { world, a, ofA } = await three();
    world.network.vanish(B);
    await world.advance(2 * T);
    expect(ofA.told.at(-1)?.what).toBe(`down ${idOf('b', B)} heartbeat_timeout`);
    expect(ofA.of('link.fault')).toEqual([]);
    expect(a.cluster.isNodeConnected(idOf('b', B))).toBe(false);
  });
});

describe('a one-way partition', () => {
  it('is noticed on both sides within a heartbeat, though one receives everything', async () => {
    const { world, ofA, ofB, ofC } = await three();
    const cutAt = world.clock.now();
    world.network.cutOneWay(A, B);
    await world.advance(2_500);
    const [deaf, unheard] = [ofB, ofA].map((diary) => diary.of('peer.suspect').at(-1)?.atMs ?? 0);
    expect(deaf).toBeGreaterThan(cutAt);
    expect(unheard).toBeGreaterThan(cutAt);
    expect(Math.abs((deaf ?? 0) - (unheard ?? 0))).toBeLessThanOrEqual(1_000 + 100);
    await world.advance(3 * T);
    const downs = [ofA, ofB].map((diary) => diary.told.at(-1)?.atMs ?? 0);
    expect(Math.max(...downs) - cutAt).toBeLessThanOrEqual(T + 1_000 + 100);
    // The side that receives nothing cuts the link; the other already knew that only the link is at
    // fault.
    for (const diary of [ofA, ofB]) expect(diary.of('link.fault')).toHaveLength(1);
    for (const diary of [ofA, ofB, ofC]) expect(diary.of('health.changed')).toEqual([]);
  });
});

describe('a one-way partition that becomes a full one', () => {
  it('makes both sides report the other as down within one heartbeat interval after the timeout', async () => {
    const { world, ofA, ofB } = await three();
    const cutAt = world.clock.now();
    world.network.cutOneWay(A, B);
    await world.advance(2_200);
    // From now on not even a reset gets through.
    world.network.cutOneWay(B, A);
    await world.advance(3 * T);
    for (const diary of [ofA, ofB]) {
      const { atMs, what } = diary.told.at(-1) ?? { atMs: 0, what: '' };
      expect(what).toMatch(/heartbeat_timeout$/);
      expect(atMs).toBeLessThanOrEqual(cutAt + T + 1_000);
    }
  });
});

/** After `jam()`, existing links deliver nothing to this end; later links do. */
function jamming(network: Network): Network & { jam(): void } {
  let generation = 0;
  const watched = (link: Link): Link => {
    const { open } = link;
    const born = generation;
    link.open = (handlers) =>
      open.call(link, {
        data: (chunk) => born === generation && handlers.data(chunk),
        drain: () => handlers.drain(),
        closed: (error) => handlers.closed(error),
      });
    return link;
  };
  return {
    jam: () => {
      generation += 1;
    },
    dial: (to, done) =>
      network.dial(to, (dialled) =>
        done(dialled.ok ? { ...dialled, link: watched(dialled.link) } : dialled),
      ),
    listen: (at, handlers) =>
      network.listen(at, { ...handlers, link: (link) => handlers.link(watched(link)) }),
  };
}

describe('a link that is stalled by packet loss', () => {
  it.each([
    { deaf: A, other: B },
    { deaf: B, other: A },
  ])(
    'in the direction to $deaf is replaced by a new link before the peer is declared dead',
    async (ends) => {
      const world = virtualWorld();
      const network = jamming(world.network.host(ends.deaf));
      const [deaf, other] = [world.node(ends.deaf, { network }), world.node(ends.other)];
      const nodes = [deaf, other];
      const diaries = nodes.map((node) => new Diary(node));
      await world.start(other, { host: ends.other });
      await world.start(deaf, { host: ends.deaf, seeds: [`${ends.other}:4369`] });
      stop = () => stopAll(world, nodes);
      await world.advance(5_000);
      network.jam();
      await world.advance(3 * T);
      for (const diary of diaries) expect(diary.of('node.down')).toEqual([]);
      expect(diaries[0]?.of('peer.suspect')).toHaveLength(1);
      expect(diaries[0]?.of('peer.fresh')).toHaveLength(1);
    },
  );
});

describe('a process that is late with one heartbeat', () => {
  it.each([
    { lateMs: 150, closed: [] },
    { lateMs: 230, closed: ['replaced'] },
  ])(
    'by $lateMs ms is not reported as down, and the causes of closed sessions are $closed',
    async ({ lateMs, closed }) => {
      const { world, b, ofA, ofB, ofC } = await three();
      await world.advance(999 - ((b.clock.now() - b.clock.machineStartedAt) % 1_000));
      const frozenAt = world.clock.now();
      b.clock.freeze();
      await world.advance(1 + lateMs);
      b.clock.thaw();
      await world.advance(2 * T);
      for (const diary of [ofA, ofB]) {
        expect(diary.of('session.closed').map(({ event }) => event.cause)).toEqual(closed);
      }
      for (const diary of [ofA, ofB, ofC]) expect(diary.since(frozenAt)).toEqual([]);
    },
  );
});

describe('a node whose own process freezes repeatedly', () => {
  it('does not report a peer as down that is then silent for 1.5 times the heartbeat timeout', async () => {
    const { world, a, ofA } = await three();
    for (let time = 0; time < 10; time += 1) {
      a.clock.freeze();
      await world.advance(500);
      a.clock.thaw();
      await world.advance(200);
    }
    const unwellAt = world.clock.now();
    expect(ofA.of('health.changed').at(-1)?.event.score).toBe(8);
    world.network.stall(B, A);
    await world.advance(1.5 * T);
    world.network.resume(B, A);
    await world.advance(2 * T);
    expect(ofA.since(unwellAt)).toEqual([]);
  });

  it('returns to the health score 0 a few seconds after a freeze', async () => {
    const { world, a, ofA } = await three();
    a.clock.freeze();
    await world.advance(500);
    a.clock.thaw();
    await world.advance(5_000);
    expect(ofA.of('health.changed').map(({ event }) => event.score)).toEqual([1, 0]);
  });
});
