import { expect, it } from 'vitest';
import { startsMs } from '../../api/balanced-nodes.ts';

it('eight nodes behind a load balancer become one cluster in 100 of 100 starts', {
  timeout: 300_000,
}, async () => {
  const tookMs = await startsMs(100);
  expect(tookMs.filter((ms) => ms >= 30_000)).toEqual([]);
  expect(tookMs[49]).toBeLessThan(5_000);
});
