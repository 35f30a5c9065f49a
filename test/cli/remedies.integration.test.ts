import { expect, test } from 'vitest';
import { defineKind, entities } from '../../src/durable/index.ts';
import { machine, schedule, start, withSweep } from './remedies.fixtures.ts';

test('the commands that `doctor` suggests for a cron job that was removed from the code clear its report permanently', async () => {
  const { store, cluster } = await withSweep();
  await cluster.stop();
  const diagnosis = async () => {
    const node = await start(store);
    await entities(node.cluster, defineKind({ name: 'other', machine })).started;
    return (await node.cli('doctor').finally(() => node.cluster.stop())).stdout;
  };
  const lines = (await diagnosis()).match(/(?:send|forget) [^`]+/g) ?? [];
  expect(lines).toEqual(['send sweep.schedule/main pause', 'forget sweep --older 0s']);
  const node = await start(store);
  await entities(node.cluster, defineKind({ name: 'sweep', machine, schedule })).started;
  for (const line of [`${lines[0]}`, `${lines[1]} --yes`])
    expect(await node.cli(line)).toMatchObject({ code: 0 });
  await node.cluster.stop();
  expect(await diagnosis()).toMatch(/^no problem/);
});
