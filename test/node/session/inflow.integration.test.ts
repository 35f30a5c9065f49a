import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Inflow } from '../../../src/node/session/inflow.ts';
import { counting, flow, valueIn, written } from './inflow.fixtures.ts';

test('reassembled messages are intact and stay so, even if their content imitates the header of a long byte string', async () => {
  const decoy = fc.integer({ min: 60_000, max: 300_000 }).map((length) => {
    const bytes = Buffer.from('c600000000', 'hex');
    bytes.writeUInt32BE(length, 1);
    return new Uint8Array(bytes);
  });
  const long = fc.integer({ min: 65_000, max: 140_000 }).map(counting);
  const text = fc.nat(2_000).map((length) => 'x'.repeat(length));
  const message = fc.tuple(
    fc.array(fc.oneof(decoy, text), { maxLength: 2 }),
    long,
    fc.option(long),
  );
  const inflow = new Inflow(400_000);
  await fc.assert(
    fc.property(message, message, (first, second) => {
      const values = [first, second].map((value) => flow(inflow, written(value), valueIn));
      expect(Buffer.compare(written(values), written([first, second]))).toBe(0);
    }),
    { numRuns: 50 },
  );
});
