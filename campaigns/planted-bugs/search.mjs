// Plants each bug of a table in a copy of the sources, and looks for a seed or a test that fails.
// That failure counts only if the same seed or test passes without the bug. This second run is the
// control. Without it, a fault of the product or of a rule would pass for the find of any bug.
import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { bundle, check } from '../../harness/bundle.mjs';
import { flag, refuse, text, whole } from '../../harness/options.mjs';
import { failureOf } from './failing-test.mjs';

/** A wrong edit breaks the whole program instead of one rule. */
const BROKEN_PROGRAM = /\b(TypeError|ReferenceError|SyntaxError)\b/;

/** Throws if an edit does not fit the source, or if two bugs share a name, and so a recorded find. */
export function checkTable(bugs) {
  const names = new Set();
  for (const { name, edits } of bugs) {
    if (names.has(name)) throw new Error(`two planted bugs have the name "${name}"`);
    names.add(name);
    check(edits);
  }
}

/** Prints the outcome for each bug, and resolves to the rows of a report. See search.d.mts. */
export async function findBugs(bugs, campaign) {
  checkTable(bugs);
  const rows = new Map();
  const note = (bug, goal, { measured, ok = false, detail }) => {
    const line = `${bug.name}: ${measured}${detail ? `: ${detail}` : ''}`;
    console.log(line.replace(/\s+/g, ' ').slice(0, 400));
    rows.set(bug, { what: bug.name, goal, measured, ok });
  };
  const queue = bugs.filter(({ test }) => !test);
  const goal = `found within the seeds ${campaign.seeds.join(' to ')}`;
  await withBundle(campaign.entry, [], (unchanged) => {
    const work = async () => {
      for (let bug = queue.shift(); bug; bug = queue.shift()) {
        const search = (planted) => searchSeeds(bug, campaign, planted, unchanged);
        note(bug, goal, await withBundle(campaign.entry, bug.edits, search));
      }
    };
    return Promise.all(Array.from({ length: availableParallelism() }, work));
  });
  for (const bug of bugs.filter(({ test }) => test))
    note(bug, `found by the test "${bug.test.title}"`, await runTest(bug).catch(unusable(bug)));
  return bugs.map((bug) => rows.get(bug));
}

/** Plays the recorded seed first, because it mostly fails again, and then all seeds in order. */
async function searchSeeds(bug, { seeds, play, recorded }, planted, unchanged) {
  const otherRules = new Set();
  const search = async (first, last) => {
    for (let next = first; next <= last;) {
      const failure = await play(planted, [next, last], bug);
      if (failure === null) break;
      const control = await play(unchanged, [failure.seed, failure.seed], bug);
      const outcome = judge(bug, failure, control);
      if (outcome !== null) return outcome;
      for (const [rule] of failure.findings) otherRules.add(rule);
      next = failure.seed + 1;
    }
    return null;
  };
  const known = recorded?.get(bug.name)?.seed;
  const early = known >= seeds[0] && known <= seeds[1] ? await search(known, known) : null;
  const outcome = early ?? (await search(...seeds));
  if (outcome !== null) return outcome;
  if (otherRules.size === 0) return { measured: 'not found' };
  return { measured: `not found by "${bug.rule}", but by "${[...otherRules].join('", "')}"` };
}

/** Returns null if only other rules than the bug's own have fired, so that the search goes on. */
function judge(bug, { seed, findings }, control) {
  if (control !== null) {
    const [[rule, detail]] = control.findings;
    return { measured: `fails without the bug too (${rule}, seed ${seed})`, detail };
  }
  const [rule, detail] = findings.find(([fired]) => fired === (bug.rule ?? fired)) ?? [];
  if (rule === undefined) return null;
  if (BROKEN_PROGRAM.test(detail))
    return { measured: `the edit breaks the program (${rule}, seed ${seed})`, detail };
  return { measured: `${rule}, seed ${seed}`, ok: true, detail };
}

async function runTest({ test, edits }) {
  const control = await failureOf(test, []);
  if (control !== null) return { measured: `fails without the bug too (${control})` };
  const failure = await failureOf(test, edits);
  return { measured: failure ?? 'not found', ok: failure !== null };
}

function unusable({ test }) {
  return ({ message }) => ({ measured: `the test in ${test.file} is unusable`, detail: message });
}

/** Calls `use` with the path of a temporary bundle of the edited sources. */
export async function withBundle(entry, edits, use) {
  const file = `.tmp/mutants/${randomUUID()}.mjs`;
  await bundle(file, edits, entry);
  try {
    return await use(file);
  } finally {
    rmSync(file);
  }
}

/** The rule and the seed that found each bug in the recorded run, by the name of the bug. */
export function recordedFinds(campaign) {
  const file = `docs/figures/${campaign}.json`;
  const { rows = [] } = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : {};
  return new Map(
    rows.flatMap(({ what, measured }) => {
      const [, rule, seed] = /^(.+), seed (\d+)$/.exec(measured) ?? [];
      return rule === undefined ? [] : [[what, { rule, seed: Number(seed) }]];
    }),
  );
}

/** The options of a command that plants bugs. `count` is the number of its campaign's fixed seeds. */
export function searchOptions(bugs, count) {
  const isInName = (part) => bugs.some(({ name }) => name.includes(part));
  return {
    only: text(undefined, "a part of a bug's name", isInName),
    rule: text(undefined, 'a rule that has found a bug', () => true),
    count: whole(count),
    record: flag,
  };
}

/**
 * `--rule` chooses the bugs that this rule found in the recorded run, and it must find them again.
 * Ends the process if the options choose no bug, because an empty search would pass.
 */
export function chosenBugs(bugs, recorded, { only = '', rule }) {
  const named = bugs.filter(({ name }) => name.includes(only));
  if (rule === undefined) return named;
  const ruleOf = (bug) => bug.rule ?? recorded.get(bug.name)?.rule;
  const rules = new Set(bugs.flatMap((bug) => ruleOf(bug) ?? []).sort());
  if (!rules.has(rule))
    refuse(
      `no planted bug belongs to the rule "${rule}". If that is its exact name, plant a bug for it ` +
        `first (docs/contributing/campaigns.md). These rules have bugs:\n  ${[...rules].join('\n  ')}`,
    );
  const chosen = named.filter((bug) => ruleOf(bug) === rule);
  if (chosen.length === 0) refuse(`no bug of the rule "${rule}" has "${only}" in its name`);
  return chosen.map((bug) => ({ ...bug, rule }));
}
