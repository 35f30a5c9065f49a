/** `resolve`, `retry --event` and `post`, and the notes that `history` prints of them. */
import { expect, test } from 'vitest';
import { callProgram } from '../../support/call-program.ts';
import { blockedOrder, steady } from '../composed.ts';
import { typed } from '../shop.ts';

const CAUSE = '503\ufffd[31m for token=[hidden]';

test('`resolve --output` ends a halted step, and `history` names the operator who resolved it', async () => {
  const { cli, orders, booking } = await blockedOrder();
  const output = '{"id":7,"token":"abc"}';
  const called = await cli('resolve', 'carriers', 'a', 'book', '--output', output, '--yes');
  expect(called).toMatchObject({
    code: 0,
    stdout: 'the step book of carriers/a is resolved\nIt went on.\n',
  });
  expect(steady(called.stderr)).toEqual([
    "the step book of carriers/a will succeed with the output { id: 7, token: '[hidden]' }",
    'idempotency key: carriers/a/KEY',
  ]);
  expect(await booking()).toMatchObject({ context: { label: { id: 7, token: 'abc' } } });
  expect(steady((await cli('history', 'carriers/a')).stdout).slice(3)).toEqual([
    `     TIME  (halted)  ${CAUSE}`,
    '     TIME  (resolved book)  chartmesh:ada',
    "3  TIME  xstate.done.actor.book  booked  chartmesh:ada  { output: { id: 7, token: '[hidden]' }, actorId: 'book' }",
  ]);
  await orders.get('a').result();
  expect(steady((await cli('history', 'orders/a')).stdout).at(-1)).toMatch(
    /^2 {2}TIME {2}xstate.done.actor.next {2}done {2}shipments\/a/,
  );
});

test('`resolve` changes nothing without confirmation, or for an unknown step or entity', async () => {
  const { cli, env, booking } = await blockedOrder();
  const args = ['resolve', 'carriers/a', 'book', '--error', 'no such booking'];
  expect(await cli(...args)).toMatchObject({ code: 2 });
  expect(await callProgram(args, env, typed('n\n', true))).toMatchObject({ code: 1 });
  const unknown = await cli('resolve', 'carriers/a', 'boot', '--output', 'null', '-y', '--json');
  expect([unknown.code, JSON.parse(unknown.stderr)]).toMatchObject([
    1,
    {
      reason: 'unexpected',
      message:
        'The call resolve() for carriers/a failed: the entity has no step "boot": it waits for "book"',
      hint: 'See what it waits for with: chartmesh show carriers/a',
    },
  ]);
  expect(await cli('resolve', 'carriers/b', 'book', '--output', '1', '-y')).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('there is no entity "carriers/b"'),
  });
  expect(await booking()).toHaveProperty('halted');
  expect(await cli(...args, '--yes', '--json')).toEqual({
    code: 0,
    stdout: '{"entity":"carriers/a","step":"book","outcome":"wentOn"}\n',
    stderr: '',
  });
  expect(await booking()).toMatchObject({ value: 'refused' });
});

test('`resolve` refuses a misspelt step before it asks for confirmation', async () => {
  const { env } = await blockedOrder();
  const args = ['resolve', 'carriers/a', 'boot', '--output', 'null'];
  const { code, stderr } = await callProgram(args, env, typed('y\n', true));
  expect([code, stderr.split('\n')[0]]).toEqual([
    1,
    'chartmesh: The call resolve() for carriers/a failed: the entity has no step "boot": it waits for "book"',
  ]);
});

test.each([
  [['--output', '1'], 'an output'],
  [['--error', 'no such booking'], 'an error'],
])(
  "after `resolve` with %j, a second operator's `resolve` or `retry` says who has already resolved the step",
  async (outcome, how) => {
    const { cli, env } = await blockedOrder();
    await cli('resolve', 'carriers/a', 'book', ...outcome, '--yes');
    for (const args of [
      ['resolve', 'carriers/a', 'book', '--output', '2'],
      ['retry', 'carriers/a'],
    ]) {
      const { stderr } = await callProgram(args, { ...env, USER: 'bob' });
      expect(steady(stderr)).toContain(
        `chartmesh: earlier, the step book was resolved with ${how} by chartmesh:ada at TIME`,
      );
    }
  },
);

test('`resolve` and `retry --event` need guestsMayManage, and `post` does not', async () => {
  const { cli } = await blockedOrder({ guestsMayManage: false });
  const refused = { code: 1, stderr: expect.stringContaining('guestsMayManage') };
  expect(await cli('resolve', 'carriers/a', 'book', '--output', '1', '-y')).toMatchObject(refused);
  expect(await cli('retry', 'carriers/a', '--event', 'cancel')).toMatchObject(refused);
  expect(await cli('post', 'carriers/a', 'cancel')).toEqual({ code: 0, stdout: '', stderr: '' });
});

test.each([[['carriers/a']], [['carriers', '--halted', '--yes']]])(
  '`retry %j --event cancel` cancels a halted entity, and an entity that is not halted does not get the event',
  async (selection) => {
    const { cli, booking } = await blockedOrder();
    expect(await cli('retry', ...selection, '--event', 'unknown')).toMatchObject({ code: 1 });
    expect(await booking()).toHaveProperty('halted');
    expect(await cli('retry', ...selection, '--event', 'cancel')).toMatchObject({ code: 0 });
    expect(await booking()).toMatchObject({ value: 'cancelled' });
    const last = (await cli('history', 'carriers/a', '--json')).stdout.trim().split('\n').at(-1);
    expect(JSON.parse(last ?? '')).toMatchObject({
      event: { type: 'cancel' },
      by: 'chartmesh:ada',
      notes: [{ type: 'halted' }, { type: 'retried', by: 'chartmesh:ada' }],
    });
    expect(await cli('retry', 'carriers/a', '--event', 'cancel', '--strict')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('carriers/a is not halted, and did not get the event'),
    });
  },
);

test('`history` and `show` print the halts and retries since the last transition', async () => {
  const { cli } = await blockedOrder();
  await cli('retry', 'carriers/a');
  const lines = async (command: string) => steady((await cli(command, 'carriers/a')).stdout);
  await expect
    .poll(async () => (await lines('history')).slice(3))
    .toEqual([
      `     TIME  (halted)  ${CAUSE}`,
      '     TIME  (retried)  chartmesh:ada',
      `     TIME  (halted)  ${CAUSE}`,
    ]);
  expect(await lines('show')).toContain('N s ago: retried by chartmesh:ada');
  const { stdout } = await cli('history', 'carriers/a', '--json');
  expect(stdout.match(/"seq":\d|\n/g)).toEqual(['"seq":1', '\n', '"seq":2', '\n']);
});

test('`history` shows an email address in the `by` column, but a secret there only with `--reveal`', async () => {
  const { cli, env } = await blockedOrder();
  await callProgram(['retry', 'carriers/a', '--event', 'cancel'], {
    ...env,
    USER: 'ada@a.test token=t0p',
  });
  const retried = async (...flags: string[]) =>
    steady((await cli('history', 'carriers/a', ...flags)).stdout).at(-2);
  expect(await retried()).toBe('     TIME  (retried)  chartmesh:ada@a.test token=[hidden]');
  expect(await retried('--reveal')).toBe('     TIME  (retried)  chartmesh:ada@a.test token=t0p');
});

test('`post` stores events for a halted entity, and posts with the same `--once` key run only once', async () => {
  const { cli, booking } = await blockedOrder();
  for (const once of ['n-1', 'n-1', 'n-2']) {
    expect(await cli('post', 'carriers/a', 'note', '--once', once)).toMatchObject({ code: 0 });
  }
  await cli('resolve', 'carriers/a', 'book', '--error', 'no such booking', '--yes');
  await cli('post', 'carriers', 'a', 'unknown');
  const letters = async () => (await cli('ls', 'dead-letters', 'carriers')).stdout;
  await expect.poll(letters).toContain('no_transition');
  expect((await cli('history', 'carriers/a')).stdout).toMatch(/ note +refused +chartmesh:ada\n/);
  expect(await booking()).toMatchObject({ context: { label: '!!' } });
});

test.each([
  ['resolve orders/o s', 'resolve takes either --output JSON or --error TEXT'],
  ['resolve orders/o s --output 1 --error x', 'resolve takes either --output JSON or --error TEXT'],
  ['resolve orders/o s --output {id:7}', 'the output "{id:7}" is not valid JSON'],
  ['resolve orders/o s --output 1 --output 2', '--output is given more than once'],
  ['resolve orders/o s --error=', '--error is empty'],
  ['resolve orders o --output 1', 'resolve takes an entity, such as orders/o-17, got "orders"'],
  ['resolve orders/o s t --output 1', 'usage: chartmesh resolve ENTITY STEP'],
  ['retry orders/o --event cancel --restart', '--event cannot be combined with --restart'],
  ['retry --halted --event cancel', 'with --event, name an ENTITY, or a KIND and a filter'],
  ['retry orders/o --event 7', 'an entity accepts only events, which are objects with a type'],
  ['retry orders/o --output 7', '--output, --error and --idempotency-key are for resolve'],
  ['post stock pay', 'post takes an entity, such as orders/o-17, got "stock"'],
  ['post orders/o xstate.stop', 'only the machine itself may create events of the type'],
])('`%s` is refused before any node is needed', async (line, message) => {
  expect(await callProgram(line.split(' '))).toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`chartmesh: ${message}`),
  });
});
