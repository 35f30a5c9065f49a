import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { scheduleRead } from '../../src/transport/read-scheduler.ts';
import { SocketReader } from '../../src/transport/socket-reader.ts';

test('a hurried reader gets its chunks once and in order, ahead of the links that wait', async () => {
  const seen: (number | string)[] = [];
  const stream = new PassThrough();
  const reader = new SocketReader(stream, false, (chunk) => seen.push(...chunk));
  reader.open();
  await new Promise((resolve) => stream.once('resume', resolve));
  scheduleRead({ isUnauthenticated: false, read: () => seen.push('another link') });
  reader.hurry();
  stream.write(Uint8Array.of(1));
  reader.yieldTurn();
  stream.write(Uint8Array.of(2));
  expect(seen[0]).toBe(1);
  await expect.poll(() => seen.length).toBe(3);
  expect(seen.filter((each) => each !== 'another link')).toEqual([1, 2]);
});
