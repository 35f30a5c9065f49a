/**
 * What `EntityTable.inspect` reports as the `holder` of an entity: the reason why its pending work
 * is not running.
 */
import { expect, test } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { endless, serve } from './holder.fixtures.ts';

test('an entity whose step is queued has the holder `permit`, and a running or sleeping entity has none', async () => {
  const { sim, jobs, holderOf, create } = await serve(endless({ concurrency: 1 }));
  await create(3);
  for (const key of ['j-0', 'j-1']) await sim.settle(jobs.get(key).ask({ type: 'go' }));
  await sim.advance(5_000);
  expect([await holderOf('j-0'), await holderOf('j-1'), await holderOf('j-2')]).toEqual([
    undefined,
    { type: 'permit', steps: [{ step: 'work', limit: null }] },
    undefined,
  ]);
});

test('a due entity has the holder `max_awake` while all slots are taken', async () => {
  const { sim, jobs, holderOf, create } = await serve(endless(), { maxAwake: 1 });
  await create(2);
  await sim.settle(jobs.get('j-0').ask({ type: 'go' }));
  await sim.advance(70_000);
  expect(await holderOf('j-1')).toEqual({ type: 'max_awake' });
});

test('an entity whose step may not start during a hand-over has the holder `ownership`', async () => {
  const { sim, jobs, cluster, holderOf, create } = await serve(endless(), { handOverMs: 600_000 });
  await create(2);
  await sim.settle(jobs.get('j-0').ask({ type: 'go' }));
  void entities(cluster(), { name: 'jobs' }).stop();
  await sim.advance(70_000);
  expect(await holderOf('j-1')).toEqual({ type: 'ownership' });
  // A stop would wait for the endless step.
  sim.kill('n1');
});
