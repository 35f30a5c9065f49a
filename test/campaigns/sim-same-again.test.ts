import { describe, expect, it } from 'vitest';
import { planOf } from '../simulation/plan.ts';
import { simulate } from '../simulation/run.ts';

const fingerprint = async (seed: number) => {
  const { hash, events, breach } = await simulate(planOf(seed));
  return { hash, events, breach };
};

describe('a run of the simulation', () => {
  // One seed for each kind of cluster: without a secret, with a secret, with a heartbeat of 100 ms,
  // with shards, and with entities.
  it.each([14, 13, 7, 18, 15])('is reproducible with the seed %i', async (seed) => {
    const once = await fingerprint(seed);
    expect(once.breach).toBeNull();
    expect(await fingerprint(seed)).toEqual(once);
  });

  it('produces a different trace with another seed', async () => {
    const [one, other] = [await fingerprint(34), await fingerprint(41)];
    expect(one.hash).not.toBe(other.hash);
  });
});
