import { expect, expectTypeOf, test } from 'vitest';
import { Chat, TRANSCRIPT } from './chat.ts';

test('a step’s progress report reaches the page without resending the view, and is cleared when the step ends', async () => {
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

test('the progress of a retried step replaces that of the failed attempt, and a new page gets the current progress', async () => {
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
