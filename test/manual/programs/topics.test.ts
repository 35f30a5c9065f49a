/** The cache, the flags, the presence and the paced burst of docs/recipes/topics.md. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { blockOf } from '../../../harness/manual/blocks.ts';
import { seededRandom } from '../../../src/testing/clock/random.ts';
import { createSimulation, type SimulationOptions } from '../../../src/testing/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { load } from './load-source.ts';

const CACHE = blockOf('docs/recipes/topics.md', '// cache.ts');
const PRESENCE = blockOf('docs/recipes/topics.md', '// presence.ts');

function simulate(options: SimulationOptions) {
  const sim = createSimulation({ seed: 1, ...options });
  onTestFinished(() => sim.dispose());
  return sim;
}

describe('the cache', () => {
  async function startCaches() {
    const { createCache } = await load({ 'cache.ts': CACHE });
    const sim = simulate({ nodes: 2 });
    sim.start();
    await sim.waitForConvergence();
    const read = vi.fn(async () => 'new');
    const [reader, writer] = ['n1', 'n2'].map((name) =>
      createCache(sim.node(name).cluster, 'prices', read),
    );
    return { sim, read, reader, writer };
  }

  test('does not keep a loaded value if its key was invalidated during the load', async () => {
    const { sim, read, reader, writer } = await startCaches();
    read.mockReturnValueOnce(
      new Promise((resolve) => sim.clock.setTimeout(() => resolve('old'), 1_000)),
    );
    const slow = reader.get('tea');
    writer.invalidate('tea');
    expect([await sim.settle(slow), await reader.get('tea')]).toEqual(['old', 'new']);
  });

  test('does not cache a failed load, and reloads a key immediately on the node that invalidated it', async () => {
    const { read, writer } = await startCaches();
    read.mockRejectedValueOnce(new Error('no database')).mockResolvedValueOnce('old');
    await expect(writer.get('tea')).rejects.toThrow('no database');
    expect(await writer.get('tea')).toBe('old');
    writer.invalidate('tea');
    expect(await writer.get('tea')).toBe('new');
  });

  test('keeps its entries when a node that has published invalidations restarts gracefully, and is cleared when that node crashes', async () => {
    const { sim, read, reader, writer } = await startCaches();
    read.mockResolvedValueOnce('old');
    await reader.get('tea');
    writer.invalidate('coffee');
    await sim.settle(sim.node('n2').cluster.stop());
    sim.start('n2');
    await sim.advance(10_000);
    expect(await reader.get('tea')).toBe('old');
    sim.kill('n2');
    await sim.advance(10_000);
    expect(await reader.get('tea')).toBe('new');
  });
});

describe('feature flags', () => {
  const NODES = ['n1', 'n2', 'n3'];

  async function startFlags(...names: readonly string[]) {
    const source = blockOf('docs/recipes/topics.md', '// flags.ts');
    const { createFlags } = await load({ 'flags.ts': source });
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const sim = simulate({ nodes: NODES.map((name) => ({ name, seeds: NODES })) });
    const flags = new Map();
    async function advance(byMs: number) {
      for (let ms = 0; ms < byMs; ms += 250) {
        await sim.advance(250);
        vi.advanceTimersByTime(250);
      }
    }
    async function start(name: string) {
      sim.start(name);
      await sim.until(() => sim.node(name).status === 'running');
      flags.set(name, createFlags(sim.node(name).cluster));
    }
    for (const name of names) await start(name);
    await advance(1_000);
    const valuesOf = (flag: string) => [...flags.values()].map((each) => each.get(flag));
    return { sim, flags, advance, start, valuesOf };
  }

  test('a node that joins later gets a flag whose publisher has stopped', async () => {
    const { sim, flags, advance, start } = await startFlags('n1', 'n2');
    flags.get('n1').set('checkout', true);
    await sim.settle(sim.node('n1').cluster.stop());
    await start('n3');
    await advance(500);
    expect(flags.get('n3').get('checkout')).toBe(true);
  });

  test('after a partition, all nodes have the changes of both sides', async () => {
    const { sim, flags, advance, valuesOf } = await startFlags(...NODES);
    sim.cut('n1', ['n2', 'n3']);
    await advance(30_000);
    flags.get('n1').set('checkout', true);
    flags.get('n1').set('checkout', false);
    flags.get('n2').set('search', true);
    await advance(1_000);
    expect(valuesOf('checkout')).toEqual([false, undefined, undefined]);
    sim.heal();
    await advance(60_000);
    expect(valuesOf('checkout')).toEqual([false, false, false]);
    expect(valuesOf('search')).toEqual([true, true, true]);
  });

  test('if the full set of flags is too large to send to a new node, the error is logged instead of thrown', async () => {
    const { flags, advance, start } = await startFlags('n1');
    const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());
    for (let flag = 0; flag < 8_000; flag++) flags.get('n1').set(`flag-${flag}`, true);
    await start('n2');
    await advance(500);
    expect(logged).toHaveBeenCalledWith('the flags could not be shared:', expect.any(Error));
  });

  test('a malformed message is logged, and later messages still arrive', async () => {
    const { sim, flags, advance, valuesOf } = await startFlags('n1', 'n2');
    const logged = vi.spyOn(console, 'error').mockImplementation(() => {});
    onTestFinished(() => logged.mockRestore());
    sim.node('n1').cluster.topic('flags').publish(null);
    flags.get('n1').set('checkout', true);
    await advance(250);
    expect(logged).toHaveBeenCalledTimes(2);
    expect(valuesOf('checkout')).toEqual([true, true]);
  });
});

test('a burst four times the size of the send queue arrives completely if it is paced, and has a gap if it is not', async () => {
  const source = blockOf('docs/recipes/topics.md', '// paced.ts');
  const { publishAll } = await load({ 'paced.ts': source });
  const a = await LocalNode.start({ nodeName: 'a' });
  const b = await LocalNode.start({ nodeName: 'b', seeds: [a.id] });
  await expect.poll(() => a.cluster.getConnectedNodeCount()).toBe(1);
  const seen = { messages: 0, gaps: 0 };
  b.cluster.topic('bulk').messages$.subscribe(() => seen.messages++);
  b.cluster.topic('bulk').gaps$.subscribe(() => seen.gaps++);
  const messages = Array(128).fill(new Uint8Array(512 * 1024));
  await publishAll(a.cluster, 'bulk', messages);
  await expect.poll(() => seen).toEqual({ messages: 128, gaps: 0 });
  for (const message of messages) a.cluster.topic('bulk').publish(message);
  await expect.poll(() => seen.gaps).toBe(1);
});

describe('presence', () => {
  const NODES = ['n1', 'n2', 'n3', 'n4'];

  async function startPresence(names: readonly string[], seed = 1) {
    const { createPresence } = await load({ 'presence.ts': PRESENCE });
    // The timers of RxJS are intervals, which `advance` moves together with the simulation.
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const sim = simulate({ seed, nodes: NODES.map((name) => ({ name, seeds: NODES })) });
    const presences = new Map();
    async function advance(byMs: number) {
      for (let ms = 0; ms < byMs; ms += 250) {
        await sim.advance(250);
        vi.advanceTimersByTime(250);
      }
    }
    async function start(name: string) {
      sim.start(name);
      await sim.until(() => sim.node(name).status === 'running');
      presences.set(name, createPresence(sim.node(name).cluster));
    }
    for (const name of names) await start(name);
    await advance(1_000);
    const join = (name: string, user: string): (() => void) =>
      presences.get(name).join({ room: 'general', user });
    const usersOn = (name: string): string[] =>
      presences
        .get(name)
        .visitors()
        .map(({ user }: { user: string }) => user)
        .sort();
    return { sim, advance, start, join, usersOn };
  }

  test('tracks 20,000 visitors correctly while nodes join late, freeze, stop and crash', async () => {
    const { sim, advance, start, join, usersOn } = await startPresence(['n1', 'n2', 'n3']);
    const counts = (...names: readonly string[]) => names.map((name) => usersOn(name).length);
    for (let at = 0; at < 20_000; at += 1) join('n1', `user-${at}`);
    const leaveAnn = join('n2', 'ann');
    const leaveBob = join('n3', 'bob');
    await advance(1_000);
    expect(counts('n1', 'n2', 'n3')).toEqual([20_002, 20_002, 20_002]);

    sim.freeze('n1');
    await start('n4');
    await advance(6_000);
    expect(counts('n2', 'n4')).toEqual([20_002, 2]);
    sim.thaw();
    await advance(10_000);
    expect(usersOn('n4')).toEqual(usersOn('n1'));

    sim.freeze('n1');
    await advance(30_000);
    leaveAnn();
    expect(usersOn('n2')).toEqual(['bob']);
    sim.thaw();
    await advance(30_000);
    expect(counts(...NODES)).toEqual([20_001, 20_001, 20_001, 20_001]);

    const published: unknown[] = [];
    sim
      .node('n2')
      .cluster.topic<{ type: string }>('presence')
      .messages$.subscribe(({ type }) => published.push(type));
    join('n1', 'cy')();
    await sim.settle(sim.node('n3').cluster.stop());
    leaveBob();
    await advance(1_000);
    expect(counts('n1', 'n2', 'n4')).toEqual([20_000, 20_000, 20_000]);
    sim.kill('n1');
    await advance(3_000);
    expect(counts('n2', 'n4')).toEqual([0, 0]);
    expect(published).toEqual(['joined', 'left']);
  });

  test('catches up after a network cut that is too short for a node to be declared down', async () => {
    const { sim, advance, join, usersOn } = await startPresence(['n1', 'n2']);
    const leave = join('n1', 'ann');
    await advance(250);
    sim.cut('n1', 'n2');
    leave();
    join('n1', 'bob');
    await advance(8_000);
    expect(usersOn('n2')).toEqual(['ann']);
    sim.heal();
    await advance(30_000);
    expect(usersOn('n2')).toEqual(['bob']);
  });

  test.each(Array.from({ length: 20 }, (_, seed) => seed))(
    'converges after random faults, with seed %i',
    async (seed) => {
      const { sim, advance, start, join, usersOn } = await startPresence(NODES, seed);
      const random = seededRandom(seed);
      const pick = <T>(all: readonly T[]) => all[Math.floor(random.float() * all.length)] as T;
      let present: { node: string; user: string; leave(): void }[] = [];
      for (let step = 0; step < 40; step += 1) {
        const node = pick(NODES);
        const other = pick(NODES.filter((name) => name !== node));
        present.push({ node, user: `u${step}`, leave: join(node, `u${step}`) });
        await pick<() => unknown>([
          () => present.shift()?.leave(),
          () => sim.cut(node, other),
          () => sim.heal(),
          () => sim.resetLinks(node, other),
          () => {
            present = present.filter((visitor) => visitor.node !== node);
            sim.kill(node, { power: pick([true, false]) });
            return start(node);
          },
        ])();
        await advance(pick([0, 250, 8_000]));
      }
      sim.heal();
      await advance(90_000);
      for (const node of NODES)
        expect(usersOn(node)).toEqual(present.map(({ user }) => user).sort());
    },
  );
});
