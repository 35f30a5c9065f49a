/** The keys and items of a queue, as their first release wrote them. */
import { expect } from 'vitest';
import { defineQueue, type QueueCall, queue } from '../../../src/durable/index.ts';
import { LocalNode } from '../../support/local-node.ts';
import { testSample } from './sample-rows.ts';

testSample('queues-1', async (store) => {
  const { cluster } = await LocalNode.start({ nodeName: 'later', store });
  const ran: Record<string, string[]> = {};
  const run = ({ input }: QueueCall<string>) => {
    const [name = ''] = input.split(' ');
    ran[name] = [...(ran[name] ?? []), input];
  };
  const hooks = queue(cluster, defineQueue({ name: 'hooks', run }));
  await hooks.add('idle 3', { key: 'idle' });
  // Each key is named after its stored state.
  const bySelf = {
    idle: ['idle 3'],
    running: ['running 1', 'running 2'],
    throttled: ['throttled 2'],
    waiting: ['waiting 1', 'waiting 2'],
    keyless: ['keyless'],
  };
  await expect.poll(() => ran).toEqual(bySelf);
  expect(await hooks.list({ in: ['blocked', 'paused'] })).toMatchObject([
    { key: 'blocked', context: { failure: { attempts: 2, error: 'status 500' } } },
    { key: 'paused' },
  ]);
  await Promise.all(['blocked', 'paused'].map((key) => hooks.resume(key)));
  await expect
    .poll(() => ran)
    .toEqual({ ...bySelf, blocked: ['blocked 1', 'blocked 2'], paused: ['paused 1', 'paused 2'] });
});
