/**
 * Tests the rules of failure detection, each in a situation that would break a guarantee without
 * the rule. T is the heartbeat timeout, and a witness is a third node that still reaches a silent
 * peer.
 */
import { afterEach, describe, expect, it } from 'vitest';
import type { ClusterConfig } from '../../src/api/config/config.ts';
import type { ClusterEvent } from '../../src/inspect/events.ts';
import type { Link, Network } from '../../src/ports.ts';
import { A, B, C, type VirtualNode, virtualWorld, type World } from '../api/virtual-nodes.ts';

const T = 3_000;

type EventOf<K extends ClusterEvent['type']> = Extract<ClusterEvent, { readonly type: K }>;

/** What a node reported, and when. */
class Diary {
  readonly events: { readonly atMs: number; readonly event: ClusterEvent }[] = [];
  readonly told: { readonly atMs: number; readonly what: string }[] = [];

  constructor({ cluster, clock }: VirtualNode) {
    cluster.events$.subscribe((event) => this.events.push({ atMs: clock.now(), event }));
    cluster.onNodeUp(({ id }) => this.told.push({ atMs: clock.now(), what: `up ${id}` }));
    cluster.onNodeDown((id, reason) =>
      this.told.push({ atMs: clock.now(), what: `down ${id} ${reason}` }),
    );
  }

  of<K extends ClusterEvent['type']>(type: K): { atMs: number; event: EventOf<K> }[] {
    return this.events.filter((entry): entry is { atMs: number; event: EventOf<K> } => {
      return entry.event.type === type;
    });
  }

  since(atMs: number): string[] {
    return this.told.filter((entry) => entry.atMs >= atMs).map(({ what }) => what);
  }
}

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

async function stopAll(world: World, nodes: readonly VirtualNode[]): Promise<void> {
  world.network.heal();
  for (const { clock } of nodes) clock.thaw();
  const stopped = Promise.all(nodes.map(({ cluster }) => cluster.stop()));
  await world.advance(5_000);
  await stopped;
}

const idOf = (letter: 'a' | 'b' | 'c', host: string) => `${letter}@${host}:4369`;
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

  it('does not make either node be declared dead while a third node reaches it, and the two reconnect after it heals', {
    tags: 'slow',
  }, async () => {
    const { world, ofA, ofB, ofC } = await three({ limits: { hearsayRetentionMs: 30_000 } });
    world.network.cut(A, B);
    await world.advance(600_000);
    for (const diary of [ofA, ofB, ofC]) expect(diary.of('health.changed')).toEqual([]);
    const healedAt = world.clock.now();
    world.network.heal();
    await world.advance(40_000);
    expect(ofA.since(healedAt)).toEqual([`up ${idOf('b', B)}`]);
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

  it('waits longer to declare others dead, but not forever', { tags: 'slow' }, async () => {
    const { world, a, ofA } = await three();
    // Repeatedly late, like a process that is starved of CPU time.
    const stutter = async (times: number) => {
      for (let time = 0; time < times; time += 1) {
        a.clock.freeze();
        await world.advance(500);
        a.clock.thaw();
        await world.advance(200);
      }
    };
    await stutter(10);
    const lostAt = world.clock.now();
    world.network.vanish(B);
    await stutter(40);
    const down = ofA.told.find(({ what }) => what.startsWith(`down ${idOf('b', B)}`));
    expect(down?.atMs).toBeGreaterThan(lostAt + 1.5 * T);
    expect(down?.atMs).toBeLessThanOrEqual(lostAt + 3 * T + 500);
    expect(ofA.of('health.changed').at(-1)?.event.score).toBe(8);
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

describe('a flapping node', () => {
  async function flapping(config: Omit<Partial<ClusterConfig>, 'host'> = {}) {
    const { world, a, b, ofA } = await three(config);
    const startedAt = world.clock.now();
    for (let time = 0; time < 6; time += 1) {
      const hungUp = b.cluster.disconnect(idOf('a', A));
      await world.advance(500);
      const connected = b.cluster.connect(idOf('a', A));
      await world.advance(500);
      await Promise.all([hungUp, connected]);
    }
    return { world, a, ofA, told: () => ofA.since(startedAt) };
  }

  it('is announced with a growing delay, and only if it stays up', { tags: 'slow' }, async () => {
    const { world, a, ofA, told } = await flapping();
    // Flap damping allows three connections, including the initial one. None of the later ones
    // outlasted its delay.
    expect(told().filter((what) => what.startsWith('up'))).toHaveLength(2);
    expect(ofA.of('node.held').map(({ event }) => event.holdMs)).toEqual([
      1_000, 2_000, 4_000, 8_000,
    ]);
    expect(a.cluster.isNodeConnected(idOf('b', B))).toBe(true);
    await world.advance(8_000);
    expect(told().at(-1)).toBe(`up ${idOf('b', B)}`);
    expect(told().filter((what) => what.startsWith('up'))).toHaveLength(3);
  });

  it('is announced every time without damping', { tags: 'slow' }, async () => {
    const { ofA, told } = await flapping({ flapDamping: false });
    expect(told().filter((what) => what.startsWith('up'))).toHaveLength(6);
    expect(ofA.of('node.held')).toEqual([]);
  });
});

describe('with `phiAccrual: true`, a node', () => {
  it('declares a silent peer down after the mean heartbeat interval, the acceptable pause and some deviations, not after the fixed timeout', {
    tags: 'slow',
  }, async () => {
    const { world, ofA } = await three({ phiAccrual: true });
    await world.advance(300_000);
    const lostAt = world.clock.now();
    world.network.vanish(B);
    await world.advance(10_000);
    const [, ...later] = ofA.since(lostAt);
    expect(later).toEqual([]);
    const silentFor = (ofA.told.at(-1)?.atMs ?? 0) - lostAt;
    // The limit is the mean (1,000 ms), the acceptable pause (3,000 ms) and 5.2 deviations of 100
    // ms. It counts from the last heartbeat, which came up to a second before the loss.
    expect(silentFor).toBeGreaterThan(3_500);
    expect(silentFor).toBeLessThanOrEqual(4_640);
  });
});
