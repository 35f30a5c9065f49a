import { createHmac } from 'node:crypto';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MacKey, mac } from '../../../src/wire/framing/mac.ts';

const hex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');

// RFC 4231, section 4.
test.each([
  ['0b'.repeat(20), 'Hi There', 'b0344c61d8db38535ca8afceaf0bf12b881dc200c9833da726e9376c2e32cff7'],
  [
    '4a656665',
    'what do ya want for nothing?',
    '5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843',
  ],
  [
    'aa'.repeat(131),
    'Test Using Larger Than Block-Size Key - Hash Key First',
    '60e431591ee0b67f0d8a26aacbf5b77f8e0bc6213728c5140546040f0ee37f54',
  ],
])('matches the MAC that the standard gives for the key %s', (key, message, code) => {
  expect(hex(mac(Buffer.from(key, 'hex'), Buffer.from(message)))).toBe(code);
});

test('messages of every length, in one part or two, have the same MAC as in Node.js', {
  tags: 'slow',
}, () => {
  const bytes = (maxLength: number) => fc.uint8Array({ maxLength, size: 'max' });
  fc.assert(
    fc.property(bytes(80), bytes(200), bytes(9_000), (key, first, second) => {
      const code = Buffer.alloc(40);
      new MacKey(key).sign([first, second, code.subarray(4, 36)]);
      const expected = createHmac('sha256', key).update(first).update(second).digest('hex');
      expect(code.toString('hex')).toBe(`00000000${expected}00000000`);
      const coded = Buffer.concat([second, code.subarray(4, 36)]);
      expect(new MacKey(key).verifies([first, coded])).toBe(true);
      expect(new MacKey(key).verifies([first, Uint8Array.of(0), coded])).toBe(false);
    }),
    { numRuns: 300 },
  );
});
