import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { COMMANDS } from '../../../harness/commands.mjs';
import { section, tableRows } from '../../../harness/manual/markdown.ts';
import {
  isInHistory,
  provenance,
  recordingObstacle,
  releaseOf,
} from '../../../harness/provenance.mjs';
import {
  CAMPAIGNS,
  crashed,
  dueCampaigns,
  hasFailed,
  notOfRelease,
  outdated,
  PAGE_PATH,
  recordedFigures,
  reliabilityPage,
} from '../../../scripts/reliability.ts';
import { runProgram } from '../pages/run-program.ts';
import { folderWith } from './load-source.ts';

const recorded = recordedFigures();
const MEASURED = { version: '1.2.0', commit: 'abc123', source: 'def456' };
const racesWith = (changes: Partial<typeof MEASURED>) =>
  recorded
    .filter(({ name }) => name === 'races')
    .map((each) => ({ ...each, ...MEASURED, ...changes }));
const races = racesWith({});

test('docs/internals/reliability.md equals the page generated from the recorded campaign results', () => {
  const advice =
    'docs/internals/reliability.md is stale: run `npm run docs:reliability` and commit it';
  expect(readFileSync(PAGE_PATH, 'utf8'), advice).toBe(reliabilityPage(recorded));
});

test('in a release commit, every recorded campaign result has passed and was measured on that version', () => {
  const results = releaseOf() === null ? [] : recorded;
  const others = notOfRelease(results, provenance().version);
  const advice =
    'CHANGELOG.md has no section "Unreleased", so this commit is a release: add that section, or ' +
    'run `npm run campaign -- all --record` and commit the results';
  expect(
    others.map(({ name, version, commit }) => `${name}: ${version} (${commit})`),
    advice,
  ).toEqual([]);
  expect(results.filter(hasFailed).map(({ name }) => name)).toEqual([]);
  expect(releaseOf() === null ? [] : dueCampaigns(recorded, provenance()), advice).toEqual([]);
});

test('each recorded result of this version names a commit in the history', () => {
  const present = recorded.filter(({ version }) => version === provenance().version);
  const unknown = present.filter((each) => !isInHistory(each, 'HEAD'));
  expect(unknown.map(({ name, commit }) => `${name}: ${commit}`)).toEqual([]);
});

test('a release runs every campaign that `npm run campaign` knows', () => {
  const run = CAMPAIGNS.flatMap(({ command }) => /campaign -- (\S+)/.exec(command)?.[1] ?? []);
  expect(new Set([...run, 'all'])).toEqual(new Set(Object.keys(COMMANDS.campaign ?? {})));
});

test('a campaign is due if it has no result, or only that of a shorter run', () => {
  const due = (results: typeof races) => dueCampaigns(results, MEASURED).map(({ name }) => name);
  expect(due(races)).toContain('rolling');
  expect(due(races)).not.toContain('races');
  const shorter = races.map((each) => ({ ...each, command: `${each.command} --count 5` }));
  expect(due(shorter)).toContain('races');
});

test.each([
  [{}, true, true],
  [{ commit: '789abc' }, true, true],
  [{ source: '789abc' }, true, true],
  [{ version: '1.1.0' }, false, false],
  [{ version: '1.2.0-rc.1' }, false, false],
])(
  'for a campaign result with %j, "valid for release 1.2.0" is %s, and "needs no new run" is %s',
  (changes, counts, isKept) => {
    expect(notOfRelease(racesWith(changes), '1.2.0')).toHaveLength(counts ? 0 : 1);
    expect(outdated(racesWith(changes), MEASURED)).toHaveLength(isKept ? 0 : 1);
  },
);

test('a failed campaign is repeated only after a change of the sources', () => {
  const failed = races.map((figures) => crashed(figures, 1));
  expect(outdated(failed, MEASURED)).toHaveLength(0);
  expect(outdated(failed, { ...MEASURED, source: '789abc' })).toHaveLength(1);
});

describe('the provenance that a campaign records for the measured code', () => {
  function checkout(changelog: string) {
    const folder = folderWith({
      'CHANGELOG.md': `# Changelog\n\n${changelog}\n\n## [1.1.0]\n`,
      'package.json': '{ "version": "1.2.0" }',
      'src/index.ts': 'one',
      'docs/figures/races.json': 'one',
    });
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
    const git = (...args: string[]) =>
      execFileSync('git', [...author, ...args], { cwd: folder, stdio: 'pipe' });
    const commit = () => {
      git('add', '.');
      git('commit', '--no-gpg-sign', '--message', 'Change');
    };
    git('init', '--initial-branch', 'main');
    commit();
    return { folder, commit, git };
  }

  test.each([
    ['## [1.2.0]', '1.2.0', '1.2.0'],
    ['## Unreleased', null, '1.2.0'],
    ['## [Unreleased]\n\n## [1.2.0]', null, '1.2.0'],
  ])(
    'with %j in the changelog, names the release %s and the version %j',
    (text, release, version) => {
      const { folder } = checkout(text);
      expect([releaseOf(folder), provenance(folder).version]).toEqual([release, version]);
    },
  );

  test('allows `--record` only on a commit of main without changes', () => {
    const { folder, commit, git } = checkout('## Unreleased');
    expect(recordingObstacle(folder)).toBeNull();
    git('switch', '--create', 'topic');
    writeFileSync(`${folder}/src/index.ts`, 'two');
    expect(recordingObstacle(folder)).toMatch(/needs a commit of the branch main .* is \w+\+\./);
    commit();
    expect(recordingObstacle(folder)).toMatch(/needs a commit of the branch main .* is \w+\./);
    git('branch', '--force', 'main');
    expect(recordingObstacle(folder)).toBeNull();
  });

  test('keeps its source hash when results are written and committed, and changes it when src/ changes', () => {
    const { folder, commit } = checkout('## [1.2.0]');
    const first = provenance(folder);
    expect(first.commit).toMatch(/^[0-9a-f]{7,}$/);

    writeFileSync(`${folder}/docs/figures/races.json`, 'two');
    expect(provenance(folder)).toEqual(first);
    commit();
    expect(provenance(folder).source).toBe(first.source);

    writeFileSync(`${folder}/src/index.ts`, 'two');
    expect(provenance(folder).commit).toMatch(/\+$/);
    commit();
    expect(provenance(folder).source).not.toBe(first.source);
  });
});

test('every recorded campaign can be repeated by the command it names', () => {
  for (const { command } of recorded) {
    const [, script = '', name = ''] = /^npm run (\w+)(?: -- (\w[\w-]*))?/.exec(command) ?? [];
    expect(Object.keys(COMMANDS[script] ?? {}), command).toContain(name);
  }
});

test('a campaign has one row under its guarantee: the test, the result, the version and the command', () => {
  expect(tableRows(section(reliabilityPage(races), 'Membership converges'))).toEqual([
    [
      'Two nodes dial each other simultaneously, 10,000 times',
      '**passed** 7 of 7; races without exactly one session: 0',
      '',
      '1.2.0 at abc123',
      '`campaign -- races`',
    ],
  ]);
});

test('a campaign that misses only a goal for speed passes, and its row shows the rounded time without the goal', () => {
  const slow = { goal: 'at most 5 s', measured: '5,437.5 ms', ok: false };
  const failed = races.map((figures) => ({
    ...figures,
    rows: figures.rows.map((row) => (row.what === 'the slowest race' ? { ...row, ...slow } : row)),
  }));
  expect(reliabilityPage(failed)).toContain(
    '| **passed** 7 of 7; races without exactly one session: 0 | the slowest race: 5,400 ms |',
  );
  expect(failed.map(hasFailed)).toEqual([false]);
});

const LOST = { what: 'events lost', goal: 'none', measured: '2', ok: false };
const SLOW = { what: 'the slowest ask', goal: 'at most 250 ms', measured: '560 ms', ok: false };
const EARLY = { what: 'first nodeDown', goal: 'at least 900 ms', measured: '17 ms', ok: false };

test('a broken guarantee fails its campaign, and is named', () => {
  const failed = races.map((figures) => ({ ...figures, rows: [...figures.rows, LOST] }));
  expect(reliabilityPage(failed)).toContain(
    '| **failed** 1 of 8; races without exactly one session: 0; events lost: 2 (goal: none) |',
  );
  expect(failed.map(hasFailed)).toEqual([true]);
});

test('planted bugs are counted by what has to find them, and one that its control rejects is named', () => {
  const bySeeds = { goal: 'found within the seeds 1 to 9', measured: 'D8, seed 3', ok: true };
  const rows = [
    { ...bySeeds, what: 'one' },
    { ...bySeeds, what: 'two', measured: 'fails without the bug too (E6, seed 5)', ok: false },
    { what: 'three', goal: 'found by the test "a title"', measured: 'expected 1', ok: true },
  ];
  const planted = races.map((figures) => ({ ...figures, name: 'model-mutants', rows }));
  expect(reliabilityPage(planted)).toContain(
    '| **failed** 1 of 3; two: fails without the bug too (E6, seed 5) (goal: found within the seeds 1 to 9); ' +
      'bugs found by seeds: 1 of 2; bugs found by tests: 1 of 1 |',
  );
});

test('a campaign that has crashed is shown as failed, without its earlier figures', () => {
  const failed = races.map((figures) => crashed(figures, 'SIGKILL'));
  expect(reliabilityPage(failed)).toContain(
    '| **failed** 1 of 1; exit status of the campaign: SIGKILL (goal: 0) |  | 1.2.0 at abc123 |',
  );
  expect(failed.map(hasFailed)).toEqual([true]);
});

test.each([
  [1, 'FAILED', { rows: [LOST] }],
  [1, 'FAILED', { rows: [EARLY] }],
  [0, 'figure, above its goal', { rows: [SLOW] }],
  [1, 'FAILED', { rows: [SLOW], judgesSpeed: true }],
])(
  'the report of a campaign exits with code %i and prints %j for the results %j',
  async (code, result, figures) => {
    const program = runProgram(`
    import { report } from '../../harness/report.mjs';
    report(${JSON.stringify({ name: 'new', title: 'A new campaign', ...figures })});
  `);
    expect(await program.exit(), program.log).toBe(code);
    expect(program.stdout).toContain(result);
  },
);

test('a campaign without a summary shows its title, and counts its goals', () => {
  const unknown = races.map((figures) => ({ ...figures, name: 'new', title: 'A new campaign' }));
  expect(reliabilityPage(unknown)).toContain('| A new campaign | **passed** 7 of 7 |');
});

test('generating the page throws if the summary of a campaign names a goal that was not recorded', () => {
  const others = races.map((figures) => ({ ...figures, name: 'rotation' }));
  expect(() => reliabilityPage(others)).toThrow('rotation.json has no row with');
});
