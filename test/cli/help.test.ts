import { expect, test } from 'vitest';
import { optionNames } from '../../src/cli/call/arguments.ts';
import { COMMANDS } from '../../src/cli/commands.ts';
import { HELP_TOPICS } from '../../src/cli/help-topics.ts';
import { run } from '../../src/cli/run.ts';
import { callProgram } from '../support/call-program.ts';

test('`--help` after a command adds its topics to the summary, and runs nothing', async () => {
  const { stdout: summary } = await callProgram(['--help']);
  const { code, stdout } = await callProgram(['drain', 'web', '--help']);
  expect([code, stdout.startsWith(summary)]).toEqual([0, true]);
  expect(stdout.match(/^[A-Z ]+$/gm)).toEqual([
    'CONNECTING',
    'OUTPUT AND EXIT CODES',
    'PERMISSION',
    'DRAINING A NODE',
  ]);
  expect((await callProgram(['drian', '--help'])).stdout).toBe(summary);
});

test('each help topic refers only to existing commands, and has no line over 100 columns', () => {
  const named = HELP_TOPICS.flatMap(({ commands = [] }) => commands);
  expect(named.filter((name) => !COMMANDS.has(name))).toEqual([]);
  const lines = HELP_TOPICS.flatMap(({ text }) => text.split('\n'));
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
});

async function helpInTerminal(...command: string[]): Promise<string> {
  const texts: string[] = [];
  const stdout = { isTTY: true, write: (text: string) => void texts.push(text) };
  await run([...command, '--help'], { env: {}, stdout, stderr: stdout });
  return texts.join('');
}

async function listedOptions(command: string): Promise<readonly string[]> {
  const [, options = ''] = (await helpInTerminal(command)).split('\nOPTIONS\n');
  return options.match(/(?<=--)[a-z-]+/g) ?? [];
}

test('in a terminal, the help of a command begins with the usage and the topic of that command', async () => {
  expect(await helpInTerminal('reopen')).toMatch(
    /^ {2}chartmesh reopen .*\n\nFor all options.*\n\nREOPENING\n/,
  );
});

test('in a terminal, the help of a command lists its own options, and no others', async () => {
  expect(await listedOptions('resolve')).toEqual(['output', 'error', 'idempotency-key']);
  for (const [name, { own = [] }] of COMMANDS) {
    expect((await listedOptions(name)).toSorted(), name).toEqual(optionNames(own).toSorted());
  }
});

test('the `--help` summary has a heading above each group of commands and options', async () => {
  const summary = await helpInTerminal();
  expect(summary).toContain('\n\nSend events:\n  chartmesh ask ');
  expect(summary).not.toContain('\n\n  ');
});
