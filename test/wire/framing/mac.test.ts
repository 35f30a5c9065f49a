import { expect, test } from 'vitest';
import { isSameMac, mac } from '../../../src/wire/framing/mac.ts';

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
])(
  '`mac` matches the HMAC-SHA-256 test vector of RFC 4231 for the key %s',
  (key, message, code) => {
    expect(hex(mac(Buffer.from(key, 'hex'), Buffer.from(message)))).toBe(code);
  },
);

test('the parts of a message have the MAC of their concatenation', () => {
  const parts = ['what do ya ', '', 'want for nothing?'].map((part) => Buffer.from(part));
  expect(hex(mac(Buffer.from('Jefe'), ...parts))).toBe(
    '5bdcc146bf60754e6a042426089575c75a003f089d2739839dec58b964ec3843',
  );
});

test('MACs of different lengths are unequal, and comparing them does not throw', () => {
  expect(isSameMac(new Uint8Array(32), new Uint8Array(32))).toBe(true);
  expect(isSameMac(new Uint8Array(32), new Uint8Array(31))).toBe(false);
});
