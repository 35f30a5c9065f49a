/** The steps that a node queues from stored records when it takes over a shard. */
import { expect, test } from 'vitest';
import { setup } from 'xstate';
import { step } from '../../../src/machine.ts';
import { EntityNodes } from '../entities/entity-nodes.ts';

test('a retry is on time after a crash, while another step waits for a permit', async () => {
  const attempts: number[] = [];
  const slow = step(() => new Promise(() => {}), { concurrency: 1, timeoutMs: 3_600_000 });
  const flaky = step(async ({ attempt }) => {
    attempts.push(attempt);
    if (attempt === 1) throw Object.assign(new Error('busy'), { retryAfterMs: 60_000 });
  });
  const machine = setup({ actors: { slow, flaky } }).createMachine({
    id: 'job',
    initial: 'idle',
    states: {
      idle: { on: { block: 'blocking', go: 'calling' } },
      blocking: { invoke: { src: 'slow' } },
      calling: { invoke: [{ src: 'slow' }, { src: 'flaky' }] },
    },
  });
  const site = await EntityNodes.start(() => [{ name: 'jobs', machine, idleMs: 50 }]);
  const { sim } = site;
  // The second blocker is older than the job, so it gets the permit if the first one does not.
  for (const key of ['first', 'second']) {
    await sim.settle(site.get('jobs', key).ask({ type: 'block' }));
  }
  await sim.settle(site.get('jobs', 'waiting').ask({ type: 'go' }));
  await sim.advance(1_000);
  await site.crash();
  expect(attempts).toEqual([1]);
  await sim.advance(90_000);
  expect(attempts).toEqual([1, 2]);
});
