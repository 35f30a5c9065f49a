/** `limit()` in entities of simulated nodes. */
import { expect, test } from 'vitest';
import { limited, RATE } from './limits.fixtures.ts';
import { keysOf, startProvider } from './permits/provider.ts';

test('groups are served round-robin', async () => {
  const jobs = await startProvider(limited({ concurrency: 1 }), { callMs: 1_000 });
  await jobs.enqueue([...keysOf('a', 4), ...keysOf('b', 2), 'c-0']);
  await jobs.untilCalled(7);
  expect(jobs.keys()).toEqual(['a-0', 'a-1', 'b-0', 'c-0', 'a-2', 'b-1', 'a-3']);
});

test('a step that is cancelled while queued uses none of a rate, and a restart does not reset the rate', async () => {
  const jobs = await startProvider(limited({ rate: { count: 2, perMs: 20_000 } }));
  await jobs.enqueue(keysOf('a', 6));
  await jobs.send('cancel', ['a-2', 'a-3']);
  await jobs.sim.advance(1_000);
  await jobs.site.crash('n1', 15_000);
  expect(jobs.keys()).toEqual(['a-0', 'a-1']);
  await jobs.sim.advance(5_000);
  expect(jobs.keys().sort()).toEqual(['a-0', 'a-1', 'a-4', 'a-5']);
});

test('an idle limit sends no statement to the store', async () => {
  const jobs = await startProvider(limited({ concurrency: 2, rate: RATE }));
  await jobs.send('go', keysOf('a', 3));
  await jobs.sim.advance(1_000);
  const operations = jobs.watchStore();
  await jobs.sim.advance(10_000);
  expect(operations).toContain('renew');
  expect(operations.filter((name) => name.endsWith('Limit'))).toEqual([]);
});
