/** Large byte strings between two sessions over TCP. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { scheduleRead } from '../../src/transport/read-scheduler.ts';
import { KEYS } from '../node/session-pair.ts';
import { DEADLINE_MS, messages, NO_KEYS, pair } from './large-messages.fixtures.ts';

/** Keeps a reader in the queue of the scheduler until the test ends, so every link must wait. */
function keepQueue(): void {
  let isOn = true;
  const queue = () =>
    isOn && scheduleRead({ isUnauthenticated: false, read: () => process.nextTick(queue) });
  queue();
  onTestFinished(() => {
    isOn = false;
  });
}

test.each([
  [65_536, 200, 'plain', NO_KEYS],
  [65_536, 200, 'signed', KEYS],
  [1_000_000, 12, 'plain', NO_KEYS],
  [1_000_000, 12, 'signed', KEYS],
])(
  'byte strings of %d bytes arrive intact over TCP, %d times in a row, in %s records',
  async (length, count, _, keys) => {
    const { exchange } = await pair(keys);
    expect(await exchange(messages(count, length))).toEqual(Array(count).fill(true));
  },
);

test('a queued chunk is not overwritten by the reads of another link', async () => {
  const pairs = [await pair(NO_KEYS), await pair(NO_KEYS)];
  keepQueue();
  const exchanges = pairs.map(({ exchange }, at) => exchange(messages(4, 300_000 + at)));
  expect(await Promise.all(exchanges)).toEqual(Array(2).fill(Array(4).fill(true)));
});

test('uncaught errors in the same tick as a read corrupt no array', async () => {
  const usual = process.listeners('uncaughtException');
  const errors: unknown[] = [];
  process.removeAllListeners('uncaughtException').on('uncaughtException', (e) => errors.push(e));
  onTestFinished(() => {
    process.removeAllListeners('uncaughtException');
    for (const listener of usual) process.on('uncaughtException', listener);
  });
  const { exchange } = await pair(NO_KEYS, (bytes) => {
    process.nextTick(() => {
      throw new Error('of a user');
    });
    return bytes;
  });
  const sent = messages(60, 300_000).map((bytes, at) => (at % 3 ? bytes : bytes.subarray(0, 999)));
  expect(await exchange(sent)).toEqual(Array(60).fill(true));
  await vi.waitUntil(() => errors.length === 60, DEADLINE_MS);
});
