/** How campaigns and scripts respond to a wrong command line, before anything runs. */
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { COMMANDS } from '../../harness/commands.mjs';
import { Program } from '../support/program.ts';

const ROOT = fileURLToPath(new URL('../../', import.meta.url));
const SIM_USAGE =
  'usage: npm run sim -- [--seed ...] [--seeds ...] [--count ...] [--nodes ...] [--tail 40] [--entities] [--gathering] [--mistake ...] [--record]';
const RACES_USAGE =
  'usage: npm run campaign -- races [--count 10000] [--pairs 8] [--seed 1] [--record]';

async function run(file: string, ...args: readonly string[]) {
  const program = new Program(['--expose-gc', `${ROOT}${file}`, ...args]);
  onTestFinished(() => program.dispose());
  const code = await program.exit(30_000);
  return { code, stdout: program.stdout, stderr: program.stderr };
}

test.each<readonly [string, readonly string[], string]>([
  [
    'campaigns/simulation/run.mjs',
    ['--count', 'abc'],
    'a whole number from 1 to 1000000000, not "abc"',
  ],
  [
    'campaigns/simulation/run.mjs',
    ['--count', '0'],
    'a whole number from 1 to 1000000000, not "0"',
  ],
  [
    'campaigns/simulation/run.mjs',
    ['--count', '1e3'],
    'a whole number from 1 to 1000000000, not "1e3"',
  ],
  ['campaigns/simulation/run.mjs', ['--count='], 'a whole number from 1 to 1000000000, not ""'],
  ['campaigns/simulation/run.mjs', ['--count'], 'a whole number from 1 to 1000000000'],
  [
    'campaigns/simulation/run.mjs',
    ['--seed', 'abc'],
    'a whole number from 0 to 1000000000, not "abc"',
  ],
  ['campaigns/simulation/run.mjs', ['--nodes', 'abc'], 'a whole number from 3 to 100, not "abc"'],
  [
    'campaigns/simulation/run.mjs',
    ['--seeds', '5..'],
    'a range like 5..80, from 0 to 1000000000, not "5.."',
  ],
  [
    'campaigns/simulation/run.mjs',
    ['--seeds', '9..5'],
    'a range like 5..80, from 0 to 1000000000, not "9..5"',
  ],
])(
  '%s with the arguments %j exits with code 2, and prints the valid values and the usage',
  async (file, args, must) => {
    const [option = ''] = (args[0] ?? '').split('=');
    const stderr = `${option} must be ${must}\n${SIM_USAGE}\n`;
    expect(await run(file, ...args)).toEqual({ code: 2, stdout: '', stderr });
  },
);

test.each([
  [['--cuont', '5'], 'there is no option --cuont'],
  [['-c', '5'], 'there is no option -c'],
  [['--constructor'], 'there is no option --constructor'],
  [['50'], 'nothing is known of the word "50"'],
  [['--record=yes'], '--record takes no value'],
])(
  'the campaign `races` with the arguments %j exits with code 2, and prints the mistake and the usage',
  async (args, wrong) => {
    const stderr = `${wrong}\n${RACES_USAGE}\n`;
    expect(await run('campaigns/races/run.mjs', ...args)).toEqual({ code: 2, stdout: '', stderr });
  },
);

test('--help shows the usage and the valid values of each option', async () => {
  const stdout = [
    RACES_USAGE,
    '  --count: a whole number from 1 to 1000000000',
    '  --pairs: a whole number from 1 to 1000',
    '  --seed: a whole number from 0 to 1000000000',
    '',
  ].join('\n');
  const helped = await run('campaigns/races/run.mjs', '--count', '5', '--help');
  expect(helped).toEqual({ code: 0, stdout, stderr: '' });
});

test.each([
  ['campaigns/simulation/mutants.mjs', '--only', 'nosuch', 'sim -- mutants'],
  ['campaigns/rolling/run.mjs', '--plans', 'nosuch', 'campaign -- rolling'],
  ['campaigns/tls/join.mjs', '--count', 'abc', 'campaign -- tls-join'],
  ['campaigns/endurance/virtual.mjs', '--hours', 'abc', 'campaign -- endurance-virtual'],
  ['campaigns/hostile/load.mjs', '--seconds', 'abc', 'campaign -- hostile-load'],
])(
  '%s with the invalid option %s %s runs nothing, and prints the valid values and the usage',
  async (file, option, value, name) => {
    const { code, stdout, stderr } = await run(file, option, value);
    expect([code, stdout]).toEqual([2, '']);
    const [wrong = '', usage = '', ...rest] = stderr.split('\n');
    expect(wrong).toMatch(new RegExp(`^${option} must be .*, not "${value}"$`));
    expect(usage).toMatch(new RegExp(`^usage: npm run ${name} \\[--`));
    expect(rest).toEqual(['']);
  },
);

const PARTIAL = '--record replaces the whole record, so it takes no other option';

test.each([
  ['campaign releases --seeds 1 --beside ,', '--beside must be a list'],
  ['sim mutants --rule D8 --only gossip', 'no bug of the rule "D8" has "gossip" in its name'],
  ['sim mutants --rule d8', /plant a bug for it first .* These rules have bugs:.* {2}D8\n/s],
  ['campaign topics --rule D8', 'no planted bug belongs to the rule "D8"'],
  ['campaign topics --only goodbye --no-bugs', 'pass either --only or --no-bugs'],
  [
    'campaign model --recovery-only --workers-only',
    'pass either --recovery-only or --workers-only',
  ],
  ['campaign swarm --seeds 1 --plan package.json', 'pass either --seeds or --plan'],
  ['sim --seed 2 --seeds=5..6', 'pass either --seed or --seeds'],
  ['sim --seeds 2..2 --count 50', 'pass either --seeds or --count'],
  ['sim --seeds 1 --record', PARTIAL],
  ['sim large --count 1 --record', PARTIAL],
  ['sim mutants --rule D8 --record', PARTIAL],
  ['campaign model --seeds 1 --record', PARTIAL],
  ['campaign model-mutants --count 1 --record', PARTIAL],
  ['campaign swarm --seeds 1 --record', PARTIAL],
  ['campaign swarm-mutants --only backlog --record', PARTIAL],
  ['campaign topics --no-bugs --record', PARTIAL],
  ['campaign moves --seeds 1 --record', PARTIAL],
])('the command `%s` runs nothing, and says why', async (command, says) => {
  const { code, stdout, stderr } = await run('scripts/run.mjs', ...command.split(' '));
  expect([code, stdout]).toEqual([2, '']);
  expect(stderr).toMatch(says);
});

const PROGRAMS = new Set(
  Object.values(COMMANDS)
    .flatMap((names) => Object.values(names))
    .flatMap((line) => /(?:campaigns|bench)\/\S+\.mjs|scripts\/sim\S*/.exec(line) ?? []),
);

test('the table of npm commands names more than 14 program files, which the next test checks', () => {
  expect(PROGRAMS.size).toBeGreaterThan(14);
});

test.each([...PROGRAMS])('%s refuses an unknown option with exit code 2', async (file) => {
  const { code, stdout, stderr } = await run(file, '--no-such-option');
  expect([code, stdout, stderr.split('\n')[0]]).toEqual([
    2,
    '',
    'there is no option --no-such-option',
  ]);
});

test.each([
  ['campaigns/simulation/run.mjs', ['--seeds', '3..4'], 'npm run sim -- --seeds 3..4'],
  ['campaigns/races/run.mjs', ['--count', '50'], 'npm run campaign -- races --count 50'],
])('%s %j reports the command that repeats it', async (file, args, command) => {
  const { stdout } = await run(file, ...args);
  const [, report = '{}'] = /^(\{"name":.*\})$/m.exec(stdout) ?? [];
  expect(JSON.parse(report)).toMatchObject({ command });
});

test.each([
  [['bench'], 'usage: npm run bench -- <name> [--help]\nnames: agent, '],
  [['campaign', '--record'], 'usage: npm run campaign -- <name> [--help]\nnames: busy, deploys, '],
  [['sim', 'constructor'], 'nothing is known of the name "constructor"\nusage: npm run sim -- '],
  [['sim', '--count', '0'], `not "0"\n${SIM_USAGE}\n`],
  [['sim', 'large', '--cuont'], 'there is no option --cuont\nusage: npm run sim -- large [--seed'],
])(
  'the npm script with the missing or wrong arguments %j runs nothing, and prints its usage',
  async (args, says) => {
    const refusal = { code: 2, stdout: '', stderr: expect.stringContaining(says) };
    expect(await run('scripts/run.mjs', ...args)).toEqual(refusal);
  },
);
