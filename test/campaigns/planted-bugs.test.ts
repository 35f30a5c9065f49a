/** What counts as the find of a planted bug. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  type Bug,
  type Campaign,
  chosenBugs,
  type Failure,
  findBugs,
} from '../../campaigns/planted-bugs/search.mjs';
import { firstFailure } from '../../campaigns/play-seeds.mjs';
import { FIXED_SEEDS } from '../../campaigns/seeds.mjs';
import { blockOf } from '../../harness/manual/blocks.ts';
import { recordedFigures } from '../../scripts/reliability.ts';
import { expectGoals } from '../support/campaign.ts';

const ENTRY = 'src/membership/liveness.ts';
const PLANTED = 'return "planted";';
const BUG: Bug = {
  name: 'a bug',
  edits: [{ file: ENTRY, find: 'return limitMs / 3;', replace: PLANTED }],
};

/** The findings of the seeds that fail. */
type Failing = Readonly<Record<number, Failure['findings']>>;

/** A campaign of ten seeds, which fail as given with the bug and without it. */
function campaignOf(planted: Failing, unchanged: Failing = {}): Campaign {
  return {
    entry: ENTRY,
    seeds: [1, 10],
    play: async (file, [first, last]) => {
      const failing = readFileSync(file, 'utf8').includes(PLANTED) ? planted : unchanged;
      for (let seed = first; seed <= last; seed += 1) {
        const findings = failing[seed];
        if (findings) return { seed, findings };
      }
      return null;
    },
  };
}

async function outcomeOf(bug: Bug, campaign: Campaign) {
  const [row] = await findBugs([bug], campaign);
  return [row?.ok, row?.measured];
}

const D8 = [['D8', 'keeps a link']] as const;
const E6 = [['E6', 'ends a lease']] as const;

describe('a search through seeds', () => {
  test('names the rule and the first seed that fails only with the bug', async () => {
    expect(await outcomeOf(BUG, campaignOf({ 3: D8, 5: E6 }))).toEqual([true, 'D8, seed 3']);
  });

  test('stops at a seed that fails without the bug too, although a later one would find it', async () => {
    const campaign = campaignOf({ 3: E6, 5: D8 }, { 3: E6 });
    const rejected = [false, 'fails without the bug too (E6, seed 3)'];
    expect(await outcomeOf(BUG, campaign)).toEqual(rejected);
    expect(await outcomeOf({ ...BUG, rule: 'D8' }, campaign)).toEqual(rejected);
  });

  test('tries the recorded seed first, and rejects it if it fails without the bug too', async () => {
    const recorded = new Map([[BUG.name, { rule: 'E6', seed: 7 }]]);
    expect(await outcomeOf(BUG, { ...campaignOf({ 3: D8, 7: E6 }, { 7: E6 }), recorded })).toEqual([
      false,
      'fails without the bug too (E6, seed 7)',
    ]);
  });

  test('does not find a bug beyond the seeds of the campaign, even by the recorded seed', async () => {
    const recorded = new Map([[BUG.name, { rule: 'D8', seed: 11 }]]);
    const campaign = { ...campaignOf({ 11: D8 }), recorded };
    expect(await outcomeOf(BUG, campaign)).toEqual([false, 'not found']);
  });

  test('goes on until the rule that the bug names has fired', async () => {
    const bug = { ...BUG, rule: 'D8' };
    const both = [...E6, ...D8];
    expect(await outcomeOf(bug, campaignOf({ 3: E6, 4: both }))).toEqual([true, 'D8, seed 4']);
  });

  test('names the other rules that have fired, if the rule that the bug names has not', async () => {
    const campaign = campaignOf({ 3: E6, 4: D8, 5: E6 });
    expect(await outcomeOf({ ...BUG, rule: 'd8' }, campaign)).toEqual([
      false,
      'not found by "d8", but by "E6", "D8"',
    ]);
  });

  test('refuses two bugs with the same name', async () => {
    await expect(findBugs([BUG, { ...BUG }], campaignOf({ 1: D8 }))).rejects.toThrow(
      'two planted bugs have the name "a bug"',
    );
  });

  test('of the campaign `topics` rejects an edit that uses an undefined name', async () => {
    const file = 'src/actors/topics/publisher.ts';
    const bug = { ...BUG, edits: [{ file, find: 'this.#dropped(to);', replace: 'nosuch();' }] };
    const entry = 'campaigns/topics/play.ts';
    expect(await outcomeOf(bug, { entry, seeds: [1, 10], play: firstFailure })).toEqual([
      false,
      'the edit breaks the program (the run throws, seed 1)',
    ]);
  });

  test('rejects an edit that makes the program throw a TypeError', async () => {
    const campaign = campaignOf({ 1: [['S0', 'TypeError: now is not a function']] });
    expect(await outcomeOf(BUG, campaign)).toEqual([
      false,
      'the edit breaks the program (S0, seed 1)',
    ]);
  });
});

test.for([
  ['fails only with the bug has found it', 'inquiryMs(9), 3', [true, "expected 'planted' to be 3"]],
  [
    'fails without the bug too has not found it',
    'inquiryMs(9), 4',
    [false, 'fails without the bug too (expected 3 to be 4'],
  ],
  ['passes with the bug has not found it', 'typeof inquiryMs, "function"', [false, 'not found']],
] as const)('a test that %s', async ([, compared, [ok, measured]]) => {
  const folder = mkdtempSync('.tmp/planted-');
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = `${folder}/finder.test.ts`;
  writeFileSync(
    file,
    `import { expect, test } from 'vitest';
    import { inquiryMs } from '../../${ENTRY}';
    const [actual, expected] = [${compared}];
    test('the finder', () => expect(actual).toBe(expected));`,
  );
  const bug = { ...BUG, test: { file, title: 'the finder' } };
  expect(await outcomeOf(bug, campaignOf({}))).toEqual([ok, expect.stringContaining(measured)]);
});

test('a bug whose test file does not exist is reported under its name, as not found', async () => {
  const bug = { ...BUG, test: { file: 'test/nosuch.test.ts', title: 'the finder' } };
  expect(await findBugs([bug], campaignOf({}))).toMatchObject([
    { what: 'a bug', ok: false, measured: 'the test in test/nosuch.test.ts is unusable' },
  ]);
});

test('`--rule` chooses the bugs that the rule has found, and requires it to find them again', () => {
  const bugs = ['one', 'two'].map((name) => ({ ...BUG, name }));
  const recorded = new Map([
    ['one', { rule: 'E6', seed: 1 }],
    ['two', { rule: 'D8', seed: 1 }],
  ]);
  expect(chosenBugs(bugs, recorded, { rule: 'D8' })).toEqual([{ ...bugs[1], rule: 'D8' }]);
});

test('the simulation finds a link that stalls, by its rule D8', () =>
  expectGoals('simulation/mutants.mjs', ['--rule', 'D8']));

test.for([
  ['simulation-mutants', FIXED_SEEDS.simulation],
  ['model-mutants', FIXED_SEEDS.model],
  ['swarm-mutants', FIXED_SEEDS.swarm],
  ['topics', FIXED_SEEDS.topics],
] as const)('the recorded run of %s has searched only the fixed seeds', ([campaign, count]) => {
  const { rows = [] } = recordedFigures().find(({ name }) => name === campaign) ?? {};
  const goals = rows.map(({ goal }) => goal).filter((goal) => goal.startsWith('found within'));
  expect(new Set(goals)).toEqual(new Set([`found within the seeds 1 to ${count}`]));
});

test("the example in the contributors' docs is an entry of the swarm's table", () => {
  const withoutSpaces = (text: string) => text.replace(/\s+/g, '');
  const example = blockOf('docs/contributing/campaigns.md', 'a backlog keeps its share');
  const table = readFileSync('campaigns/planted-bugs/swarm.mjs', 'utf8');
  expect(withoutSpaces(table)).toContain(withoutSpaces(example));
});
