import { describe, expect, test } from 'vitest';
import { seededRandom } from '../../../src/testing/index.ts';
import { allOrFew } from '../../support/cases.ts';
import { NAMES, seedsUpTo, site } from './singletons.fixtures.ts';

describe('after random kills, freezes, partitions and stops, exactly one node runs the singleton', () => {
  test.each(seedsUpTo(allOrFew(200, 6)))('with seed %i', async (seed) => {
    const random = seededRandom(seed);
    const pick = <T>(all: readonly T[]) => all[Math.floor(random.float() * all.length)] as T;
    const { sim, running, kill, ask } = site(
      { minNodes: pick([1, 2]), handOver: pick([true, false]) },
      { seed },
    );
    const restart = (name: string) => {
      kill(name, pick([true, false]));
      sim.start(name);
    };
    sim.start();
    for (let faults = 0; faults < 12; faults += 1) {
      const name = pick([...NAMES, ...running]);
      const others = NAMES.filter((other) => other !== name);
      pick([
        () => restart(name),
        () => sim.stop(name),
        () => sim.freeze(name),
        () => sim.cut(name, others),
        () => sim.cut(name, pick(others)),
        () => sim.thaw(),
        () => sim.heal(),
      ])();
      await sim.advance(pick([1, 50, 3_000, 25_000]));
    }
    sim.thaw();
    sim.heal();
    await sim.advance(10_000);
    for (const name of NAMES) if (sim.node(name).status !== 'running') restart(name);
    await sim.advance(90_000);
    expect(running.size).toBe(1);
    for (const name of NAMES) expect(await ask(name)).toContain(`on ${[...running][0]}`);
  });
});
