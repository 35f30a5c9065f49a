import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  readAnswer,
  readRequest,
  writeAnswer,
  writeRequest,
} from '../../../../src/sharding/carriers/nats/frame.ts';

const text = fc.string({ unit: 'binary', maxLength: 80 });

test('any request is the same after `writeRequest` and `readRequest`', async () => {
  const frame = fc.record({
    exchange: fc.constantFrom(0, 1),
    shard: fc.constant(7),
    type: text,
    data: fc.uint8Array(),
    headers: fc.dictionary(text, text, { noNullPrototype: false }),
    ttlMs: fc.constantFrom(0, 0.5, 60_000, 1e12),
    timeoutMs: fc.constantFrom(0, 5_000, 2 ** 31 - 1),
  });
  await fc.assert(
    fc.property(frame, (given) => {
      const read = readRequest(7, writeRequest(given), 0);
      expect({ ...read, headers: { ...read?.headers } }).toEqual({
        ...given,
        headers: { ...given.headers },
      });
    }),
  );
});

test('a request is encoded as exactly these bytes', () => {
  const frame = { exchange: 5, shard: 7, type: 'Get', data: Buffer.from('!'), ttlMs: 0 };
  const written = writeRequest({ ...frame, timeoutMs: 2, headers: { a: 'é' } });
  expect(written.toString('hex')).toBe(
    '010000000000000000000000000000004003476574010100610200c3a921',
  );
});

test('a truncated request is rejected, and no bytes make the decoder throw', async () => {
  const headers = { name: 'value' };
  const common = { exchange: 1, shard: 7, type: 'Get', ttlMs: 0, timeoutMs: 5 };
  const written = writeRequest({ ...common, data: Buffer.alloc(0), headers });
  for (let length = 0; length < written.length; length += 1) {
    expect(readRequest(7, written.subarray(0, length), 0)).toBe(null);
  }
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      readRequest(7, bytes, 0);
      readAnswer(bytes);
    }),
    { numRuns: 2_000 },
  );
});

test('the time that reassembling a request took is deducted from its TTL', () => {
  const frame = { exchange: 1, shard: 7, type: 'x', data: Buffer.alloc(0), headers: {} };
  const written = writeRequest({ ...frame, ttlMs: 100, timeoutMs: 0 });
  expect(readRequest(7, written, 30)).toMatchObject({ ttlMs: 70, timeoutMs: 0 });
  // The value 0 would mean no limit.
  expect(readRequest(7, written, 200)?.ttlMs).toBe(Number.MIN_VALUE);
});

test('an answer is encoded as either bytes or a failure, and anything else decodes to null', () => {
  expect(writeAnswer({ data: Buffer.from('ab') }).toString('hex')).toBe('066162');
  expect(readAnswer(Buffer.from('066162', 'hex'))).toEqual({ data: Uint8Array.of(0x61, 0x62) });
  const failure = { code: 'X', message: 'no', delivered: 'no' } as const;
  expect(readAnswer(writeAnswer({ failure }))).toEqual({ failure });
  expect([readAnswer(Buffer.from('\x07{')), readAnswer(Buffer.from('x'))]).toEqual([null, null]);
});
