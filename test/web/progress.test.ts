/** Progress reports of steps, on their way to a page. */
import { expect, expectTypeOf, test } from 'vitest';
import { expose } from '../../src/web/index.ts';
import { Chat, machine, TRANSCRIPT } from './chat.ts';
import { statesIn } from './web-nodes.ts';

test('a step’s progress report reaches the page without resending the view, and is cleared when the step ends', {
  tags: 'slow',
}, async () => {
  const chat = await Chat.open();
  const frames = await chat.watch('ann');
  const page = await chat.page('ann');
  expectTypeOf(page.getSnapshot().progress.write).toEqualTypeOf<string | undefined>();
  expect(page.getSnapshot().progress).toEqual({});
  const { context } = page.getSnapshot();
  await chat.report('Hello');
  await chat.report('Hello, Ann');
  expect(page.getSnapshot().progress).toEqual({ write: 'Hello, Ann' });
  expect(page.getSnapshot().context).toBe(context);
  expect(frames.slice(2)).toEqual(
    ['Hello', 'Hello, Ann'].map((write) => ({
      ...{ type: 'progress', kind: 'chats', key: 'c' },
      state: { revision: expect.any(Number), progress: { write } },
    })),
  );
  expect(JSON.stringify(frames).split(TRANSCRIPT)).toHaveLength(2);
  await chat.end();
  expect(page.getSnapshot().value).toBe('written');
  expect(page.getSnapshot().progress).toEqual({});
});

test('the progress of a retried step replaces that of the failed attempt, and a new page gets the current progress', {
  tags: 'slow',
}, async () => {
  const chat = await Chat.open();
  const page = await chat.page('ann');
  await chat.report('Helo, An');
  await chat.end(new Error('503'));
  await chat.report('');
  expect(page.getSnapshot().progress).toEqual({ write: '' });
  await chat.report('Hello');
  expect(page.getSnapshot().progress).toEqual({ write: 'Hello' });
  expect((await chat.page('ann')).getSnapshot().progress).toEqual({ write: 'Hello' });
});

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
  [{ wirte: () => 1 }, `there are ${Object.keys(machine.implementations.actors).join(', ')}`],
  [{ write: true }, '`progress.write` must be a function'],
  [() => 1, '`progress` must be an object'],
])('`expose` refuses the invalid `progress` option %o', async (progress, message) => {
  const { chats } = await Chat.open();
  const rules = { read: () => true, view: () => null, progress: progress as never };
  expect(() => expose(chats, rules)).toThrow(message);
});
