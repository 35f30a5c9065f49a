import { expect, test } from 'vitest';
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

test('each topic belongs to commands that exist, and fits a terminal', () => {
  const named = HELP_TOPICS.flatMap(({ commands = [] }) => commands);
  expect(named.filter((name) => !COMMANDS.has(name))).toEqual([]);
  const lines = HELP_TOPICS.flatMap(({ text }) => text.split('\n'));
  expect(lines.filter((line) => line.length > 100)).toEqual([]);
});

test('in a terminal, the help of a command begins with its own part', async () => {
  const texts: string[] = [];
  const stdout = { isTTY: true, write: (text: string) => void texts.push(text) };
  await run(['reopen', '--help'], { env: {}, stdout, stderr: stdout });
  expect(texts.join('')).toMatch(/^ {2}chartmesh reopen .*\n\nFor all options.*\n\nREOPENING\n/);
});
