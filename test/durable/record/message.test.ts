/** The stored bytes of posts. Never change a sample: the inbox of a user may hold it. */
import { expect, test } from 'vitest';
import { readMessage, writeMessage } from '../../../src/durable/record/message.ts';

test.each([
  ['event', 'ann', '95a56576656e74a3616e6ec4020102c0c0'],
  ['event', null, '95a56576656e74a0c4020102c0c0'],
  ['create', 'ann', '95a6637265617465a3616e6ec4020102c0c0'],
] as const)(
  'a post of the type %s by %s is encoded to the same bytes as in earlier releases',
  (type, from, sample) => {
    const message = { type, from, event: Uint8Array.of(1, 2), back: null, trace: null };
    expect(Buffer.from(writeMessage(message)).toString('hex')).toBe(sample);
    expect(readMessage(Buffer.from(sample, 'hex'))).toMatchObject({ type, from, back: null });
  },
);
