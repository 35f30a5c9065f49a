/** Progress reports of steps, on their way to a page. */
import { expect, test } from 'vitest';
import { expose } from '../../src/web/index.ts';
import { Chat, machine } from './chat.ts';
import { statesIn } from './web-nodes.ts';

test('a step’s progress is sent only if it has a `progress` rule, which decides separately for each caller', async () => {
  const chat = await Chat.open();
  const [ann, bob, eve] = [
    await chat.watch('ann'),
    await chat.watch('bob'),
    await chat.watch('eve'),
  ];
  await chat.report('Hello');
  expect(JSON.stringify(ann)).toContain('Hello');
  expect(JSON.stringify(ann)).not.toMatch(/t0p|audit/);
  expect(bob.map(({ type }) => type)).toEqual(['hello', 'state']);
  expect(statesIn(bob)[0]).not.toHaveProperty('progress');
  expect(eve.slice(1)).toMatchObject([{ state: { status: 'missing' } }]);
});

test('progress disappears from the page when its `progress` rule returns undefined', async () => {
  const chat = await Chat.open();
  const page = await chat.page('ann');
  await chat.report('Hello');
  await chat.report(undefined);
  expect(page.getSnapshot().progress).toEqual({});
});

test('`snapshot` on the server has the complete progress of every step, whatever the `progress` rules expose', async () => {
  const chat = await Chat.open();
  await chat.report('Hello');
  const state = await chat.sim.settle(chat.chats.get('c').snapshot());
  expect(state?.steps?.map(({ name, progress }) => [name, progress])).toEqual([
    ['write', { text: 'Hello', token: 't0p' }],
    ['audit', 'audit begun'],
  ]);
});

test.each([
  [
    { wirte: () => 1 },
    `it must be one of ${Object.keys(machine.implementations.actors).join(', ')}`,
  ],
  [{ write: true }, '`progress.write` must be a function'],
  [() => 1, '`progress` must be an object'],
])('`expose` refuses the invalid `progress` option %o', async (progress, message) => {
  const { chats } = await Chat.open();
  const rules = { read: () => true, view: () => null, progress: progress as never };
  expect(() => expose(chats, rules)).toThrow(message);
});
