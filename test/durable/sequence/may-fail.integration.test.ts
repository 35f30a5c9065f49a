import { expect, test } from 'vitest';
import { jobOf, ran } from './may-fail.fixtures.ts';

test("with `mayFail: 'always'`, the tenth crash ends the job as failed, and is reported", async () => {
  const { site, state, lastErrors } = await ran(
    jobOf(() => new Promise(() => {}), { timeoutMs: 60_000 }),
  );
  for (let crashes = 0; crashes < 10; crashes += 1) {
    await site.crash();
    await site.sim.advance(10_000);
  }
  expect([(await state()).value, ...lastErrors]).toEqual(['failed', expect.stringContaining('10')]);
});
