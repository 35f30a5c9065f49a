/** Nothing confirms a pass of the quick engine, so these tests compare it with the full one. */
import { describe, expect, test } from 'vitest';
import type { ExploreOptions, Scenario } from '../../../src/testing/index.ts';
import { describeState, outcomeOn } from './engines.ts';
import { generated } from './generated.ts';
import { LIMITED, limited } from './limited.ts';

/** The campaign `explore` sets this variable, and runs all seeds. */
const isCampaign = process.env.CHARTMESH_EXPLORE === 'all';

/** The full simulation needs about a second for each of these. */
const QUICK = [4, 8, 14, 30];
/** Seed 47 needs both orders of the work that a restart resumes. */
const ONE_FAULT = isCampaign
  ? Array.from({ length: 60 }, (_, index) => index + 1)
  : [...QUICK, 3, 5, 7, 15, 16, 47];
/** With two faults the full simulation needs minutes for some of these, so the gate has two. */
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

describe('both engines give a generated scenario the same verdict and the same endings', () => {
  for (const seed of ONE_FAULT) {
    const tags = QUICK.includes(seed) ? 'slow' : 'full';
    test(`seed ${seed}, with one fault`, { tags }, () => expectAgreement(seed, { faults: 1 }));
  }

  test.for(TWO_FAULTS)(
    'seed %i, with two faults and a choice',
    { tags: 'full', timeout: 900_000 },
    (seed) => expectAgreement(seed, { faults: 2, choices: 1 }),
  );
});

describe('both engines agree on steps that wait for', () => {
  async function expectSame({ scenario, watched }: ReturnType<typeof limited>, faults: number) {
    const full = await outcomeOn('full', scenario, watched, { faults });
    const quick = await outcomeOn('quick', scenario, watched, { faults });
    expect(full.verdict).toMatchObject({ endings: expect.arrayContaining([expect.any(String)]) });
    expect(quick).toEqual({ fallback: null, verdict: full.verdict });
  }

  const names = Object.keys(LIMITED) as (keyof typeof LIMITED)[];
  test.for(names)('%s, without faults', { tags: 'slow' }, (name) =>
    expectSame(limited(name, ['a1', 'a2', 'a3', 'b1']), 0),
  );
  test.for(isCampaign ? names : names.slice(0, 4))('%s, with one fault', { tags: 'full' }, (name) =>
    expectSame(limited(name, ['a1', 'a2']), 1),
  );
});
