/**
 * `explore` confirms each failure that its quick engine finds in the full simulation, but not its
 * passes. So these tests compare the results of the two engines.
 */
import { describe, expect, test } from 'vitest';
import type { ExploreOptions, Scenario } from '../../../src/testing/index.ts';
import { describeState, outcomeOn } from './engines.ts';
import { generated } from './generated.ts';
import { LIMITED, limited } from './limited.ts';

/** The campaign `explore` sets this variable, and runs all seeds. */
const isCampaign = process.env.CHARTMESH_EXPLORE === 'all';

/**
 * Seed 47 is included because its result depends on trying both orders of the work that resumes
 * after a restart.
 */
const ONE_FAULT = isCampaign
  ? Array.from({ length: 60 }, (_, index) => index + 1)
  : [4, 8, 14, 30, 3, 5, 7, 15, 16, 47];
/**
 * With two faults, the full simulation needs minutes for some seeds, so only two run outside the
 * campaign.
 */
const TWO_FAULTS = isCampaign ? [3, 5, 7, 15, 16, 22, 29, 32] : [7, 15];

async function expectAgreement(seed: number, options: ExploreOptions) {
  const { scenario, watched } = generated(seed);
  const full = await outcomeOn('full', scenario, watched, options);
  expect(full.fallback).toBe('the scenario uses started()');
  expect(await outcomeOn('quick', scenario, watched, options)).toEqual({ ...full, fallback: null });

  // Any ending that the full simulation reaches must also be found, and confirmed, as a violation.
  const ending = 'endings' in full.verdict ? full.verdict.endings.at(-1) : undefined;
  if (ending === undefined) return;
  const atEnd: Scenario['atEnd'] = {
    planted: (run) => describeState(scenario.kinds, watched, run) !== ending,
  };
  expect(await outcomeOn('quick', { ...scenario, atEnd }, watched, options)).toMatchObject({
    fallback: null,
    verdict: { reason: 'violation', invariant: 'planted' },
  });
}

describe('the quick and the full engine of `explore` give a generated scenario the same verdict and final states', () => {
  for (const seed of ONE_FAULT) {
    test(`seed ${seed}, with one fault`, () => expectAgreement(seed, { faults: 1 }));
  }

  test.for(TWO_FAULTS)('seed %i, with two faults and a choice', { timeout: 900_000 }, (seed) =>
    expectAgreement(seed, { faults: 2, choices: 1 }),
  );
});

describe('the quick and the full engine of `explore` agree on steps that wait for a permit, in the case of', () => {
  async function expectSame({ scenario, watched }: ReturnType<typeof limited>, faults: number) {
    const full = await outcomeOn('full', scenario, watched, { faults });
    const quick = await outcomeOn('quick', scenario, watched, { faults });
    expect(full.verdict).toMatchObject({ endings: expect.arrayContaining([expect.any(String)]) });
    expect(quick).toEqual({ fallback: null, verdict: full.verdict });
  }

  const names = Object.keys(LIMITED) as (keyof typeof LIMITED)[];
  test.for(names)('%s, without faults', (name) =>
    expectSame(limited(name, ['a1', 'a2', 'a3', 'b1']), 0),
  );
  test.for(isCampaign ? names : names.slice(0, 4))('%s, with one fault', (name) =>
    expectSame(limited(name, ['a1', 'a2']), 1),
  );
});
