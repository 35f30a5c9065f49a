import { expect, test } from 'vitest';
import { fatesOf, type Observer } from '../../src/operations/aftermath.ts';
import { countFates } from '../../src/support/fates.ts';

test('a frozen node delays the outcomes of 3,200 entities by three timeouts at most', async () => {
  let now = 0;
  /** The frozen node owns one entity in 32. */
  const read = async (key: string, { timeoutMs }: { timeoutMs: number }) => {
    if (Number(key) % 32 > 0) return { value: 'done' };
    now += timeoutMs;
    throw new Error('timeout');
  };
  const handle = {
    list: async () => [],
    get: (key: string) => ({ snapshot: (options: { timeoutMs: number }) => read(key, options) }),
  };
  const observer = { clock: { now: () => now }, handleOf: () => handle } as unknown as Observer;
  const keys = Array.from({ length: 3_200 }, (_, at) => String(at));
  const fates = await fatesOf(observer, 'parcels', keys);
  expect([now, countFates(fates.values())]).toEqual([6_000, { wentOn: 93, unknown: 3_107 }]);
});
