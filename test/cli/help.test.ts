import { expect, test } from 'vitest';
import { optionNames } from '../../src/cli/call/arguments.ts';
import { COMMANDS } from '../../src/cli/commands.ts';
import { HELP_TOPICS } from '../../src/cli/help-topics.ts';
import { callProgram } from '../support/call-program.ts';

test('`--help` after a command prints its topics, the most specific first, and runs nothing', async () => {
  const { stdout: summary } = await callProgram(['--help']);
  const { code, stdout } = await callProgram(['drain', 'web', '--help']);
  expect(code).toBe(0);
  expect(stdout.match(/^[A-Z ]+$/gm)).toEqual([
    'DRAINING A NODE',
    'PERMISSION',
    'CONNECTING',
    'OUTPUT AND EXIT CODES',
  ]);
  expect((await callProgram(['drian', '--help'])).stdout).toBe(summary);
});

test('each help topic refers only to existing commands, and has no line over 100 columns', () => {
  const named = HELP_TOPICS.flatMap(({ commands = [] }) => commands);
  expect(named.filter((name) => !COMMANDS.has(name))).toEqual([]);
  const lines = HELP_TOPICS.flatMap(({ text }) => text.split('\n'));
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
});

async function helpOf(...command: string[]): Promise<string> {
  return (await callProgram([...command, '--help'])).stdout;
}

async function listedOptions(command: string): Promise<readonly string[]> {
  const [, options = ''] = (await helpOf(command)).split('\nOPTIONS\n');
  return options.match(/(?<=--)[a-z-]+/g) ?? [];
}

test('the help of a command begins with the usage and the topic of that command', async () => {
  expect(await helpOf('reopen')).toMatch(
    /^ {2}chartmesh reopen .*\n\nFor all options.*\n\nREOPENING\n/,
  );
});

test('the help of a command lists its own options, and no others', async () => {
  expect(await listedOptions('resolve')).toEqual(['output', 'error', 'idempotency-key']);
  for (const [name, { own = [] }] of COMMANDS) {
    expect((await listedOptions(name)).toSorted(), name).toEqual(optionNames(own).toSorted());
  }
});

test('the `--help` summary has a heading above each group of commands and options', async () => {
  const summary = await helpOf();
  expect(summary).toContain('\n\nSend events:\n  chartmesh ask ');
  expect(summary).not.toContain('\n\n  ');
});
