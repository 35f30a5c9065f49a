/** A deploy: the nodes of a service leave and return one after the other, under load. */
import { describe, expect, test } from 'vitest';
import { handOver, stops } from './rolling.fixtures.ts';

describe('invoked promises that take 20 s', () => {
  test.each(stops)('run again elsewhere when %s, after half of `handOverMs`', async (_, stop) => {
    const { tookMs, charges, keys } = await handOver(1_000, stop);
    expect(tookMs).toBeGreaterThan(490);
    expect(tookMs).toBeLessThan(1_000);
    expect(charges).toBeGreaterThan(8);
    expect(keys).toBe(8);
  });
});
