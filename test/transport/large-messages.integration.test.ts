import { expect, onTestFinished, test } from 'vitest';
import { messages, NO_KEYS, pair } from './large-messages.fixtures.ts';
import { endTurn } from './sockets.ts';

test('a receiver may transfer the buffer of a received array immediately, without corrupting later messages', async () => {
  const moved = (bytes: Uint8Array) =>
    structuredClone(bytes, { transfer: [bytes.buffer as ArrayBuffer] });
  const { exchange } = await pair(NO_KEYS, moved);
  for (const bytes of messages(5, 200_000)) expect(await exchange([bytes])).toEqual([true]);
});

test('a stream of large messages yields to the event loop after at most a few 64 KiB reads', async () => {
  const { exchange, chunks } = await pair(NO_KEYS);
  const turns: number[] = [];
  const count = () => {
    turns.push(chunks.splice(0).reduce((sum, { length }) => sum + length, 0));
    timer = setImmediate(count);
  };
  let timer = setImmediate(count);
  onTestFinished(() => clearImmediate(timer));
  await exchange(messages(15, 1_000_000));
  expect(Math.max(...turns)).toBeLessThan(4 * 65_536);
});

test('at most two slow message handlers run in one tick, so that timers can fire in between', async () => {
  const turns = [0];
  const { exchange } = await pair(NO_KEYS, (bytes) => {
    turns.push((turns.pop() ?? 0) + 1);
    endTurn();
    return bytes;
  });
  const count = () => {
    turns.push(0);
    timer = setImmediate(count);
  };
  let timer = setImmediate(count);
  onTestFinished(() => clearImmediate(timer));
  expect(await exchange(messages(40, 66_000))).toEqual(Array(40).fill(true));
  expect(turns.reduce((most, handled) => Math.max(most, handled))).toBeLessThanOrEqual(2);
});
