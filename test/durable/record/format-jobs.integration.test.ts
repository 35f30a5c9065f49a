/** The rows of sequences and schedulers, as their first release wrote them. */
import { expect } from 'vitest';
import { entities } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { kindsWith } from '../store/jobs-1/machines.ts';
import { testSample } from './sample-rows.ts';

testSample('jobs-1', async (store) => {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const kinds = kindsWith((name) => `new ${name}`);
  const jobs = entities(cluster, kinds.jobs);
  const results = ['load', 'rest', 'bob', 'finished', 'cancelling'].map((key) =>
    jobs.get(key).result(),
  );
  expect(await Promise.all(results)).toEqual([
    { outcome: 'done', value: 'new load,new ada,new bob' },
    { outcome: 'done', value: 'load,new ada,new bob' },
    { outcome: 'done', value: 'load,ada,new bob' },
    { outcome: 'done', value: 'load,ada,bob' },
    { outcome: 'cancelled' },
  ]);

  const missed: unknown[] = [];
  cluster.events$.subscribe(
    (event) => event.type === 'entity.troubled' && missed.push(String(event.error)),
  );
  const sweeps = entities(cluster, kinds.sweeps);
  await entities(cluster, kinds.reports).started;
  await expect
    .poll(() => missed)
    .toContainEqual(expect.stringContaining('from 2025-01-01T00:02:00.000Z'));
  await expect.poll(() => sweeps.count({ status: 'done' })).toBeGreaterThan(1);
  expect(
    await entities(cluster, { name: 'reports.schedule' }).get('main').snapshot(),
  ).toMatchObject({ value: 'paused', context: { last: '2025-01-01T00:01:00.000Z' } });
});
