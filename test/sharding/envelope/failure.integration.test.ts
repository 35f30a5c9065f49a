import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { ShardingError } from '../../../src/errors/sharding.ts';
import { readFailure } from '../../../src/sharding/envelope/failure.ts';
import { ALL } from './failure.fixtures.ts';

test('any value from the wire is decoded as a ShardingError', async () => {
  const codes = ALL.map(([{ code }]) => code);
  const failure = fc.record(
    {
      code: fc.oneof(fc.constantFrom(...codes, 'constructor', '__proto__'), fc.anything()),
      message: fc.anything(),
      delivered: fc.anything(),
      fields: fc.anything(),
      cause: fc.anything(),
    },
    { requiredKeys: [] },
  );
  await fc.assert(
    fc.property(fc.oneof(failure, fc.anything()), (wire) => {
      const error = readFailure(wire);
      expect(error).toBeInstanceOf(ShardingError);
      expect(['no', 'maybe', 'yes']).toContain(error.delivered);
    }),
    { numRuns: 1_000 },
  );
});
