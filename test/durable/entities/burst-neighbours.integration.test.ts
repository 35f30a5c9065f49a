/** The backlog of one caller or entity does not hold up the jobs of others. */
import { expect, test } from 'vitest';
import { defineKind } from '../../../src/durable/index.ts';
import { step } from '../../../src/machine.ts';
import { handleOf } from '../../../src/operations/handles.ts';
import { deployOf } from './deploy.ts';
import { KindNode, machineWith } from './kind-node.ts';

function kindWith(run: Parameters<typeof step>[0]) {
  const input = ({ event }: { event: object }) => Reflect.get(event, 'name');
  const machine = machineWith(
    { work: step(run, { concurrency: 1 }) },
    {
      initial: 'idle',
      states: {
        idle: { on: { go: 'busy' } },
        busy: {
          meta: { defer: ['go'] },
          invoke: { id: 'work', src: 'work', input, onDone: 'idle' },
        },
      },
    },
  );
  return defineKind({ name: 'orders', machine });
}

test('entities with a backlog of deferred posts do not starve another entity that shares their concurrency limit', async () => {
  const order: unknown[] = [];
  const kind = kindWith(({ input }) => {
    order.push(input);
    return new Promise<void>((resolve) => site.sim.clock.setTimeout(resolve, 1_000));
  });
  const site: KindNode = await KindNode.start([kind]);
  for (const key of 'abcd') await site.create(kind, key);
  for (const name of 'abcabcabcabcd')
    await site.sim.settle(site.of(kind).get(name).post({ type: 'go', name }));
  await site.sim.advance(20_000);
  expect(order).toHaveLength(13);
  expect(order.slice(0, 5)).toContain('d');
});

test('a stopping node keeps running steps while it waits for a burst of its own creations to be sent', async () => {
  let runs = 0;
  const site = await deployOf(() => kindWith(async () => (runs += 1)));
  const { cluster } = site.sim.node('old1');
  const unserved = handleOf(cluster, 'unserved');
  const burst = Promise.allSettled(
    Array.from({ length: 501 }, (_, at) => unserved.create(`${at}`, {})),
  );
  const stopped = cluster.stop();
  await site.ask('old2', 'go');
  await site.sim.advance(2_000);
  expect(runs).toBe(12);
  await site.sim.settle(Promise.all([burst, stopped]));
});
