import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { buildSync } from 'esbuild';
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Simulation } from '../../../src/testing/index.ts';
import { hashOf } from '../scenario.ts';
import { converged, picture, simulation } from './simulation.fixtures.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));

describe('a simulation', () => {
  it('starts three nodes that find each other through the first', async () => {
    const sim = await converged();
    expect(picture(sim)).toEqual({ n1: 'n2,n3', n2: 'n1,n3', n3: 'n1,n2' });
    expect(sim.nodes.map(({ id }) => id)).toEqual([
      'n1@10.0.0.1:4369',
      'n2@10.0.0.2:4369',
      'n3@10.0.0.3:4369',
    ]);
  });

  it('loses all nodes of a machine that loses power, while those of other machines keep running', async () => {
    const sim = await converged({
      nodes: [
        { name: 'a', address: '10.0.0.1' },
        { name: 'b', address: '10.0.0.1', config: { port: 5_000 } },
        { name: 'c' },
        { name: 'd' },
      ],
    });
    sim.kill('b', { power: false });
    await sim.waitForConvergence();
    expect(picture(sim)).toEqual({ a: '', b: '', c: 'd', d: 'c' });
    sim.start(['a', 'b']);
    await sim.waitForConvergence();
    expect(picture(sim)).toEqual({ a: 'b,c,d', b: 'a,c,d', c: 'a,b,d', d: 'a,b,c' });
  });

  it('derives the default timeout of `until` from the configuration with which each node was last started', async () => {
    const patience = async (sim: Simulation) => {
      const before = sim.clock.now();
      await expect(sim.until(() => false)).rejects.toMatchObject({ reason: 'not_in_time' });
      return sim.clock.now() - before;
    };
    const config = {
      heartbeatIntervalMs: 1_000,
      heartbeatMissThreshold: 3,
      reconnectMaxDelayMs: 5_000,
    };
    const sim = simulation({ nodes: 2, config });
    sim.start();
    expect(await patience(sim)).toBe(21_000);
    sim.kill('n2');
    sim.start('n2', { config: { reconnectMaxDelayMs: 60_000 } });
    expect(await patience(sim)).toBe(76_000);
    sim.stop('n2');
    // Starts as soon as the node has stopped.
    sim.start('n2', { config: { heartbeatIntervalMs: 2_000 } });
    expect(await patience(sim)).toBe(27_000);
  });
});

describe('a simulation with the same seed', () => {
  let expected = '';
  beforeAll(() => {
    expected = hashOf(7);
  });

  it('gives the same trace, and another seed gives a different one', () => {
    expect(hashOf(7)).toBe(expected);
    expect(hashOf(8)).not.toBe(expected);
  });

  it('gives the same trace in another process', () => {
    const { outputFiles } = buildSync({
      stdin: {
        contents: "import { hashOf } from './test/testing/scenario.ts'; console.log(hashOf(7));",
        resolveDir: root,
      },
      bundle: true,
      platform: 'node',
      format: 'esm',
      packages: 'external',
      write: false,
    });
    const { stdout } = spawnSync(process.execPath, ['--input-type=module'], {
      cwd: root,
      encoding: 'utf8',
      input: outputFiles[0]?.text,
    });
    expect(stdout.trim()).toBe(expected);
  });

  it("gives the same trace regardless of the machine's clock and randomness", () => {
    for (const mock of [
      vi.spyOn(Date, 'now').mockReturnValue(0),
      vi.spyOn(performance, 'now').mockReturnValue(1),
      vi.spyOn(Math, 'random').mockReturnValue(0.5),
    ]) {
      onTestFinished(() => mock.mockRestore());
    }
    expect(hashOf(7)).toBe(expected);
  });

  it('gives the same trace with the synchronous `run` as with `advance`', async () => {
    const fast = simulation({ seed: 3 });
    fast.start();
    fast.run(10_000);
    const slow = simulation({ seed: 3 });
    slow.start();
    await slow.advance(10_000);
    expect(slow.traceHash).toBe(fast.traceHash);
  });
});

describe('the network of a simulation', () => {
  it('partitions and heals by node name', async () => {
    const sim = await converged({ nodes: 4 });
    sim.cut(['n1', 'n2'], ['n3', 'n4']);
    await sim.waitForConvergence({ among: ['n1', 'n2'] });
    await sim.waitForConvergence({ among: ['n3', 'n4'] });
    expect(picture(sim)).toEqual({ n1: 'n2', n2: 'n1', n3: 'n4', n4: 'n3' });
    await expect(sim.waitForConvergence({ withinMs: 10 })).rejects.toThrow('n1 does not see');
    await sim.waitForConvergence({ among: ['n3', 'n4'], withinMs: 10 });
    sim.heal();
    await sim.waitForConvergence();
  });

  it('loses and delays packets, and nodes stay connected', async () => {
    const sim = simulation();
    sim.degrade({ latencyMs: { min: 40, max: 60 }, loss: 0.05, duplicate: 0.02, reorder: 0.1 });
    sim.start();
    await sim.waitForConvergence();
    await sim.advance(60_000);
    expect(picture(sim)).toEqual({ n1: 'n2,n3', n2: 'n1,n3', n3: 'n1,n2' });
    expect(sim.trace.filter((line) => line.includes('nodeDown'))).toEqual([]);
  });
});
