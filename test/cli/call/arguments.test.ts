import { expect, test } from 'vitest';
import { guestConfig, readArguments } from '../../../src/cli/call/arguments.ts';
import { readEvent } from '../../../src/cli/terminal/events.ts';
import { callProgram } from '../../support/call-program.ts';

async function mistake(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await callProgram(args);
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  return stderr.split('\n')[0] ?? '';
}

test('a misspelt command-line option gets a suggestion, but the same word after `--` is read as a value', async () => {
  expect((await callProgram(['members', '--sed', 'a:1'])).stderr).toContain('Did you mean --seed?');
  expect(readArguments(['show', '--', '--sed']).positionals).toEqual(['show', '--sed']);
});

test.each([
  [['memebrs'], 'Did you mean members?'],
  [['shwo', 'orders/o'], 'Did you mean show?'],
  [['members', '--jsno'], 'Did you mean --json?'],
])('the misspelt command line %j gets the suggestion %j', async (args, suggestion) => {
  expect(await callProgram(args)).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(suggestion),
  });
});

test('an unknown command that resembles no command is answered with the list of commands', async () => {
  const { code, stderr } = await callProgram(['page']);
  expect(code).toBe(2);
  expect(stderr).toContain('there is no command page\nThe commands are members, console, ls, ');
});

test('an event argument is parsed as JSON, and a bare word is taken as the event type', () => {
  const texts = ['pay', 'order.paid', '{"type":"pay"}', '"text"', '5', 'null'];
  expect(texts.map((text) => readEvent(text))).toEqual([
    ...[{ type: 'pay' }, { type: 'order.paid' }, { type: 'pay' }, 'text', 5, null],
  ]);
});

test('a usage error exits with code 2 and says what is missing, before connecting', async () => {
  const missing =
    'chartmesh: pass the address of a node with --seed HOST:PORT, or set CHARTMESH_SEEDS';
  expect(await mistake('members')).toBe(missing);
  expect(await mistake()).toBe('chartmesh: name a command, such as members');
  expect(await mistake('member')).toBe('chartmesh: there is no command member');
  expect(await mistake('ask', 'clerk')).toBe('chartmesh: usage: chartmesh ask TARGET EVENT');
  expect(await mistake('members', '--sed', 'a:1')).toBe('chartmesh: there is no option --sed');
  expect(await mistake('ask', 'clerk', '{type:"pay"}')).toContain('is not valid JSON: write it as');
  expect(await mistake('members', '--timeout', 'soon')).toContain('takes seconds, such as 0.5');
  expect(await mistake('members', '--state', 'open')).toContain('for ls actors and ls entities');
  expect(await mistake('ls', 'shards', '--halted')).toContain('for ls actors and ls entities');
  expect(await mistake('ls', 'entities', '--older', '2 weeks')).toContain('such as 2d, 3h');
  expect(await mistake('ls', 'a', 'b', 'c')).toBe('chartmesh: usage: chartmesh ls [WHAT] [KIND]');
  expect(await mistake('show')).toBe('chartmesh: usage: chartmesh show KEY|NODE');
  expect(await mistake('console', '--port', '99999')).toContain('takes a number up to 65535');
  expect(await mistake('members', '--port', '80')).toContain('are for console');
  const seed = ['--seed', '127.0.0.1:4369'];
  expect(await mistake('members', ...seed, '--key', 'k')).toContain(
    'pass all of --cert, --key and --ca, or none',
  );
  expect(await mistake('members', ...seed, '--secret-file', '/none')).toContain('ENOENT');
  expect(await mistake('members', '--seed', '127.0.0.1:99999')).toContain('seeds');
});

test('seeds and secret come from the arguments, or else from the environment', async () => {
  const config = (args: readonly string[], env = {}) =>
    guestConfig(readArguments(['members', ...args]).values, env);
  const env = { CHARTMESH_SEEDS: 'a:1,b:2', CHARTMESH_SECRET: 'a secret' };
  expect(await config([], env)).toMatchObject({ seeds: 'a:1,b:2', clusterSecret: 'a secret' });
  expect((await config(['--seed', 'c:3', '--seed', 'd:4'], env)).seeds).toEqual(['c:3', 'd:4']);
});

test.each([
  [[], undefined],
  [['--timeout', '1m'], 60_000],
  [['--timeout', '0.5'], 3_000],
  [['--timeout', '4.0001'], 4_001],
  [['--timeout', '1e9'], 2_147_483_647],
])("with the arguments %j, the command's `joinTimeoutMs` is %s", async (args, ms) => {
  const { values } = readArguments(['members', '--store', 'a.db', ...args]);
  expect((await guestConfig(values, {})).joinTimeoutMs).toBe(ms);
});

test('`--help` needs no cluster, and has no line over 100 columns', async () => {
  const { code, stdout: help } = await callProgram(['--help']);
  expect(code).toBe(0);
  expect(help).toContain('chartmesh ask TARGET EVENT');
  expect(help.split('\n').filter((line) => line.length > 100)).toEqual([]);
});
