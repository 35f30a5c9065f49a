// Writes docs/reliability.md from docs/figures: `npm run docs:reliability`. A test compares the
// page with the figures.
//
// A campaign with `--record` writes <name>.json into docs/figures. The page has one row for each
// campaign.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import * as v from 'valibot';

export const PAGE_PATH = fileURLToPath(new URL('../docs/reliability.md', import.meta.url));
const FIGURES_DIR = fileURLToPath(new URL('../docs/figures/', import.meta.url));

/** The texts of a campaign's row. */
interface Summary {
  /** The faults of the campaign. */
  readonly about: string;
  /** The most important goal. Without this text, the row shows only the number of goals. */
  readonly goal?: string;
  /** Part of the recorded name of this goal. */
  readonly figure?: string;
}

/** The most important goal of most campaigns with entities. */
const EVENTS = {
  goal: 'lost events',
  figure: 'events lost, doubled or out of order',
};

/** The order of the page: simulation, real networks, attacks, long runs. */
const SUMMARIES: Readonly<Record<string, Summary>> = {
  simulation: {
    about: '3 to 9 simulated nodes with random crashes, pauses, cuts and clock jumps',
    goal: 'seeds that break a rule',
    figure: 'seeds that broke a promise',
  },
  'simulation-large': {
    about: 'The same with 20 nodes',
    goal: 'seeds that break a rule',
    figure: 'seeds that broke a promise',
  },
  'simulation-mutants': {
    about: 'Planted mistakes that the simulation must find',
  },
  races: {
    about: 'Two nodes dial each other at the same moment, 10,000 times',
    goal: 'races without exactly one session',
    figure: 'races that did not end in one session',
  },
  'scale-50': {
    about: '50 processes start at once, and one is killed',
    goal: 'full mesh after the last `start()`',
    figure: 'meshed after the last start()',
  },
  'scale-100': {
    about: 'The same with 100 processes, and one is frozen',
    goal: 'full mesh after the last `start()`',
    figure: 'meshed after the last start()',
  },
  rolling: {
    about: 'Five busy nodes restart in turn, with a goodbye or `kill -9`',
    goal: 'asks lost despite retries',
    figure: 'again where the error advises it: lost',
  },
  rotation: {
    about: '50 nodes change their secret under load',
    goal: 'failed requests',
    figure: 'failed requests',
  },
  model: {
    about: 'Generated machines, workloads and faults, judged by a reference model',
  },
  'model-mutants': {
    about: 'Planted mistakes in kinds, which that model or a test must find',
  },
  'entities-kill': {
    about: 'Busy entities: nodes are killed',
    goal: 'longest wait',
    figure: 'longest wait of an ask: kill',
  },
  'entities-freeze': {
    about: 'The same: nodes freeze',
    goal: 'longest wait',
    figure: 'longest wait of an ask: freeze',
  },
  'entities-cut': {
    about: 'The same: connections are reset',
    ...EVENTS,
  },
  'entities-store': {
    about: 'The same: PostgreSQL crashes',
    ...EVENTS,
  },
  'entities-loss': {
    about: 'The same: replies of PostgreSQL get lost',
    ...EVENTS,
  },
  'entities-sqlite': {
    about: 'The same with SQLite: kills, freezes, resets',
    ...EVENTS,
  },
  'entities-locked': {
    about: 'The table of all entities is locked',
    goal: 'connections',
    figure: 'connections to the server',
  },
  'entities-idle': {
    about: '1,000 entities sleep on three nodes',
    goal: 'transactions of a node per second',
    figure: 'transactions of a node per second',
  },
  'entities-frozen': {
    about: 'A node freezes between a write and its effects',
    goal: 'effects that run again',
    figure: 'after it had been replaced',
  },
  'entities-versions': {
    about: 'A new version of entities is deployed and taken back',
    ...EVENTS,
  },
  'entities-dump': {
    about: 'A snapshot of PostgreSQL stays open under load',
    ...EVENTS,
  },
  'entities-failover': {
    about: 'A synchronous standby takes over under load',
    ...EVENTS,
  },
  'entities-full': {
    about: 'The disk is full for a while under load',
    ...EVENTS,
  },
  'entities-restore': {
    about: 'A backup is restored under running nodes',
    goal: 'keys that do not go on from the backup',
    figure: 'keys that do not go on from the backup',
  },
  'entities-rolling': {
    about: 'Five nodes with entities restart in turn, 500 asks a second',
    goal: '99 % of the answers',
    figure: 'answers: 99 % within',
  },
  'entities-steps': {
    about: '5,000 steps run through table locks, a scale-up and a rolling deploy',
    goal: 'steps that are called twice',
    figure: 'steps that called it more than once',
  },
  'entities-limits': {
    about: '5,000 calls for three tenants keep a limit for the whole cluster through kills',
    goal: 'calls in any second',
    figure: 'calls in any second',
  },
  networks: {
    about: 'Hosts lose power, freeze, move; networks part, reset, lose and delay packets',
    goal: 'scenarios that fail',
    figure: 'tests that did not hold',
  },
  'networks-loss': {
    about: 'Five hosts for 30 minutes: 5 % loss, 40 to 60 ms latency, 2 % doubled packets',
    goal: '`nodeDown` of live nodes',
    figure: 'nodeDown of the living',
  },
  'hostile-frames': {
    about: 'A million malformed frames, and noise, from strangers',
    goal: 'requests between members that fail',
    figure: 'requests during the attack, failed',
  },
  'hostile-insider': {
    about: 'Members with the secret send 100,000 hostile records',
    goal: 'longest stall of a node',
    figure: 'longest stall of any node',
  },
  'hostile-load': {
    about: 'Strangers open 1,000 connections a second',
    goal: 'slowest join during the flood',
    figure: 'flood each from a new address: slowest of 10 joins',
  },
  'hostile-replay': {
    about: 'Recorded sessions are replayed, mixed and reflected',
    goal: 'accepted proofs',
    figure: 'proofs accepted',
  },
  'hostile-codec': {
    about: 'Records with random values, cuts and flipped bits',
    goal: 'accepted records with a flipped bit',
    figure: 'single-bit flips of 1000 records',
  },
  'endurance-cycles': {
    about: '100,000 sessions are made and broken',
    goal: 'heap growth for 1,000 sessions',
    figure: 'growth of the heap per 1,000 sessions',
  },
  'endurance-asks': {
    about: 'A million asks, some without an answer',
    goal: 'heap growth for 1,000 asks',
    figure: 'growth of the heap of who asks',
  },
  'endurance-virtual': {
    about: '100 simulated days of small clusters with six faults an hour',
    goal: 'hours after which nodes miss each other',
    figure: 'two nodes did not see each other',
  },
  'tls-join': {
    about: 'A node joins over TLS, 200 times: at most 15 ms slower than over plain TCP',
  },
};

/**
 * Figures for the decisions of users: the situation, the campaign, and part of the recorded name.
 */
const DETAILS: readonly (readonly [situation: string, campaign: string, figure: string])[] = [
  ['50 processes on 2 cores: full mesh after the first spawn', 'scale-50', 'first process was'],
  ['100 processes on 2 cores: full mesh after the first spawn', 'scale-100', 'first process was'],
  ['50 idle nodes: load of 2 cores', 'scale-50', 'load of all cores'],
  ['100 idle nodes: load of 2 cores', 'scale-100', 'load of all cores'],
  ['50 nodes: memory of a process (bare Node.js: 44 MB)', 'scale-50', 'median process'],
  ['100 nodes: memory of a process', 'scale-100', 'median process'],
  ['50 nodes: `nodeDown` at all after `kill -9`', 'scale-50', 'others after SIGKILL'],
  ['100 nodes: `nodeDown` at all after `kill -9`', 'scale-100', 'others after SIGKILL'],
  ['Restart: up at every node', 'rolling', 'until up at every node'],
  ['Partition heals: connected again (1 s backoff)', 'networks', 'connected again after healing'],
  ['50 nodes: no session left on the old secret', 'rotation', 'until no session was left'],
  ['Flood of strangers: load of one core', 'hostile-load', 'new address: of one core'],
  ['Join with a secret: median (99 %; processor time)', 'tls-join', 'plain TCP'],
  ['The same with `tls: true`', 'tls-join', 'tls: true'],
  ['The same with certificates', 'tls-join', 'mutual TLS'],
];

const ADVICE = `- \`.ci/run --full\` runs short forms of the campaigns.
- Waiting times depend on the machine. In the rolling restart, commit 66eb89d5 took 210 ms on one
  day, and 1,100 ms on a slower day of the same virtual machine. Minutes apart on that day, commit
  6bb8aafe took 1,400 ms. After a kill, 66eb89d5 took 1,300 ms, and 6bb8aafe 1,100 ms.
- The mesh of 50 and the joins over TLS were recorded on such a slow day, on which a mesh of 50 bare
  sockets took 15 s. On a fast day the bare sockets took 6 s, and commit 37a2b4bb took 12 s. The
  figures of 100 nodes are from that commit and day. A process needed 6 MB less in that commit.
- Nodes that start together need about 0.6 s of a core each in a mesh of 50, and 0.9 s in a mesh of
  100, where live nodes can go down and up again while both cores are busy.
- Change secrets with the default \`secretGraceMs\`: with 15 s, 50 nodes on two cores answered 1 in
  1,000 requests late.
- If you raise the accept limits and expect floods, start Node.js with \`--max-semi-space-size=1\`.
`;

const FiguresSchema = v.object({
  name: v.pipe(v.string(), v.regex(/^[a-z0-9]+(?:-[a-z0-9]+)*$/)),
  title: v.pipe(v.string(), v.nonEmpty()),
  command: v.pipe(v.string(), v.startsWith('npm run ')),
  seeds: v.nullable(v.string()),
  machine: v.string(),
  system: v.string(),
  node: v.string(),
  date: v.string(),
  commit: v.string(),
  rows: v.pipe(
    v.array(
      v.object({ what: v.string(), goal: v.string(), measured: v.string(), ok: v.boolean() }),
    ),
    v.minLength(1),
  ),
  notes: v.array(v.string()),
  /** All runs with `--record`. Missing in a record from before they were counted. */
  runs: v.optional(v.array(v.object({ commit: v.string(), missed: v.array(v.string()) }))),
});

type Figures = v.InferOutput<typeof FiguresSchema>;
type Row = Figures['rows'][number];

/** All recorded campaigns. */
export function recordedFigures(dir = FIGURES_DIR): Figures[] {
  const names = readdirSync(dir).flatMap((file) => /^(.+)\.json$/.exec(file)?.[1] ?? []);
  return names.map((name) => {
    const figures = v.parse(FiguresSchema, JSON.parse(readFileSync(`${dir}${name}.json`, 'utf8')));
    if (figures.name !== name) throw new Error(`${name}.json holds the figures of ${figures.name}`);
    return figures;
  });
}

/** A row without a goal only informs. */
const hasGoal = ({ goal }: Row) => goal !== 'none set';

export function reliabilityPage(recorded: readonly Figures[]): string {
  const campaigns = recorded.filter(({ rows }) => rows.some(hasGoal));
  const order = Object.keys(SUMMARIES);
  const sorted = campaigns.toSorted((a, b) => order.indexOf(a.name) - order.indexOf(b.name));
  const details = DETAILS.flatMap(([situation, name, figure]) => {
    const figures = recorded.find((each) => each.name === name);
    return figures ? [line(situation, rounded(found(figures, figure).measured))] : [];
  });
  return [
    introduction(campaigns),
    line('campaign', 'goal', 'last result', 'runs that passed', 'commit', '`npm run ...`'),
    line(...Array.from({ length: 6 }, () => '---')),
    `${sorted.map(campaignLine).join('\n')}\n`,
    '## Figures to plan by\n',
    ['| situation | result |', '| --- | --- |', ...details].join('\n'),
    `\n${ADVICE}`,
  ].join('\n');
}

function introduction(campaigns: readonly Figures[]): string {
  const goals = campaigns.flatMap(({ title, rows }) =>
    rows.filter(hasGoal).map((row) => ({ title, ...row })),
  );
  const missed = goals.filter(({ ok }) => !ok);
  const list = missed.map(({ what, title, measured, goal }) => {
    // After a colon, a count lists its cases.
    const [result = ''] = measured.split(': ');
    return `- **missed**: ${what} (${title}): ${rounded(result)}; goal: ${goal}\n`;
  });
  return `# Reliability

<!-- Written by \`npm run docs:reliability\` from docs/figures. Run a campaign, not an editor. -->

A campaign is a command that does harm to a cluster, and fails when a goal is missed. \`--help\`
shows its options. \`--record\` writes all goals and results to \`docs/figures\`, and counts the run,
whether it passes or not. The table has the result and the commit of the last run. "Not counted"
means that only a passing run was kept, and that others may have missed a goal. A run that misses
any goal fails, also when the goal in its row is met. \`--busy\` waives the goals for waiting times.
A run that breaks off before its report leaves no record. \`flap\` only runs a test of the gate for
longer, and has no record either.

Recorded on ${listOf(campaigns, 'machine')}; ${listOf(campaigns, 'system')}; Node.js ${listOf(campaigns, 'node')}.

Campaigns: ${campaigns.length}. Goals: ${goals.length}. Missed in the last runs: ${missed.length}.
${list.length > 0 ? `\n${list.join('')}` : ''}`;
}

/** The distinct values, without the build number of a kernel. */
function listOf(campaigns: readonly Figures[], field: 'machine' | 'system' | 'node'): string {
  const values = campaigns.map((figures) => figures[field].replace(/(\d+\.\d+)\.\d+-.*$/, '$1'));
  return [...new Set(values)].sort().join(' and ');
}

/** Missed goals stand above the table. */
function campaignLine(figures: Figures): string {
  const { name, title, rows, runs, commit } = figures;
  const passed =
    runs && `${runs.filter(({ missed }) => missed.length === 0).length} of ${runs.length}`;
  const origin = [
    passed ?? 'not counted',
    commit,
    `\`${figures.command.replace('npm run ', '')}\``,
  ];
  const { about, goal, figure } = SUMMARIES[name] ?? { about: title };
  if (goal === undefined || figure === undefined) {
    const goals = rows.filter(hasGoal);
    return line(about, 'all goals', `${goals.filter(({ ok }) => ok).length} met`, ...origin);
  }
  const row = found(figures, figure);
  return line(about, `${goal}: ${row.goal}`, rounded(row.measured), ...origin);
}

/** Times vary by tens of percent from run to run, so they get two digits. Counts stay exact. */
function rounded(measured: string): string {
  return measured.replace(/\d[\d,]*(?:\.\d+)?(?= (?:ms|%|MB|bytes))/g, (digits) =>
    Number(Number(digits.replaceAll(',', '')).toPrecision(2)).toLocaleString('en'),
  );
}

function found({ name, rows }: Figures, figure: string): Row {
  const [row, ...others] = rows.filter(({ what }) => what.includes(figure));
  if (row && others.length === 0) return row;
  throw new Error(`${name}.json has ${row ? 'several rows' : 'no row'} with "${figure}"`);
}

function line(...cells: readonly string[]): string {
  const texts = cells.map((text) => text.replaceAll('|', '\\|').replaceAll('\n', ' '));
  return `| ${texts.join(' | ')} |`;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(PAGE_PATH, reliabilityPage(recordedFigures()));
}
