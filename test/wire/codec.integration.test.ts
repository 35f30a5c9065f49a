import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decode, encode } from '../../src/wire/codec.ts';
import { allOrFew } from '../support/cases.ts';

/** All values of control messages. A lone surrogate has no UTF-8 form, and -0 becomes 0. */
const values = fc.letrec((tie) => ({
  value: fc.oneof(
    { depthSize: 'small', withCrossShrink: true },
    fc.oneof(
      fc.string({ unit: 'grapheme', maxLength: 40 }),
      fc.integer(),
      fc.maxSafeInteger(),
      fc.double().map((n) => (n === 0 ? 0 : n)),
      fc.bigInt({ min: -(2n ** 63n), max: 2n ** 64n - 1n }),
      fc.boolean(),
      fc.constantFrom(null, undefined),
      fc.uint8Array({ maxLength: 40 }),
    ),
    fc.array(tie('value'), { maxLength: 6 }),
    fc.dictionary(
      fc.string({ unit: 'grapheme', maxLength: 12 }).filter((key) => key !== '__proto__'),
      tie('value'),
      { maxKeys: 6, noNullPrototype: true },
    ),
  ),
})).value;

describe('a value in a control message', () => {
  test('survives a round trip', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const decoded = decode(encode(value));
        expect(decoded).toStrictEqual({ ok: true, value });
      }),
      { numRuns: allOrFew(2_000, 400) },
    );
  });
});
