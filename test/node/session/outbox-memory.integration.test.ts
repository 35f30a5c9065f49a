import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { LateLink } from './outbox-memory.fixtures.ts';

/** Sizes around those of records and slabs, and any others. */
const size = fc.oneof(
  fc.integer({ min: 1, max: 3_000 }),
  fc
    .tuple(
      fc.constantFrom(4_096, 32_768, 65_536, 98_304, 262_144),
      fc.integer({ min: -60, max: 60 }),
    )
    .map(([border, by]) => border + by),
  fc.integer({ min: 1, max: 300_000 }),
);
const step = fc.record({
  link: fc.nat({ max: 2 }),
  sizes: fc.array(size, { maxLength: 6 }),
  isFlushed: fc.boolean(),
  taken: fc.nat({ max: 5 }),
});

test('although outboxes reuse buffers, each message arrives unchanged, however late the links read their bytes', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
      const links = [new LateLink(), new LateLink(), new LateLink()];
      let count = 0;
      for (const { link: at, sizes, isFlushed, taken } of steps) {
        const link = links[at] ?? new LateLink();
        for (const length of sizes) {
          count += 1;
          link.send(length, count % 251);
        }
        if (isFlushed) link.outbox.flush();
        link.take(taken);
      }
      for (const link of links) {
        link.finish();
        expect(link.received).toEqual(link.sent);
      }
    }),
    { numRuns: 60 },
  );
});
