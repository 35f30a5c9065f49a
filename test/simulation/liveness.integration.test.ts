import { afterEach, describe, expect, it } from 'vitest';
import type { ClusterConfig } from '../../src/api/config/config.ts';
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
  it('does not make either node be declared dead while a third node reaches it, and the two reconnect after it heals', async () => {
    const { world, ofA, ofB, ofC } = await three({ limits: { hearsayRetentionMs: 30_000 } });
    world.network.cut(A, B);
    await world.advance(600_000);
    for (const diary of [ofA, ofB, ofC]) expect(diary.of('health.changed')).toEqual([]);
    const healedAt = world.clock.now();
    world.network.heal();
    await world.advance(40_000);
    expect(ofA.since(healedAt)).toEqual([`up ${idOf('b', B)}`]);
  });
});

describe('a node whose own process freezes repeatedly', () => {
  it('waits longer to declare others dead, but not forever', async () => {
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

  it('is announced with a growing delay, and only if it stays up', async () => {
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

  it('is announced every time without damping', async () => {
    const { ofA, told } = await flapping({ flapDamping: false });
    expect(told().filter((what) => what.startsWith('up'))).toHaveLength(6);
    expect(ofA.of('node.held')).toEqual([]);
  });
});

describe('with `phiAccrual: true`, a node', () => {
  it('declares a silent peer down after the mean heartbeat interval, the acceptable pause and some deviations, not after the fixed timeout', async () => {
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
