import { expect, test } from 'vitest';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import { spawnOn, startPair } from '../actor-pair.ts';
import { settled } from '../downs.ts';

/** Answers later, by `replyTo`. */
const later = (message: unknown, replyTo: ReplyTo | undefined) => {
  setImmediate(() => replyTo?.send(['later', message]));
};

test('a function that returns nothing may answer later, by `replyTo`', async () => {
  const { here, there } = await startPair();
  const ref = await spawnOn(here, there, later);
  expect(await ref.ask(5)).toEqual(['later', 5]);
  const asynchronous = await spawnOn(here, there, async (message: unknown, replyTo: ReplyTo) => {
    await null;
    later(message, replyTo);
  });
  expect(await asynchronous.ask(6)).toEqual(['later', 6]);
  const mute = await spawnOn(here, there, (_: unknown, _replyTo: unknown) => {});
  const asked = mute.ask(5).catch(({ reason, delivered }) => [reason, delivered]);
  await settled(here, there);
  await mute.stop();
  expect(await asked).toEqual(['stopped', 'yes']);
});
