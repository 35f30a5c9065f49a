import { expect, test } from 'vitest';
import { limit } from '../../../src/machine.ts';
import { keysOf, startProvider } from './provider.ts';

test.each([{ concurrency: 3 }, { perNode: 1 }])(
  'no job runs twice while workers join under %j',
  async (options) => {
    const { sim, calls, send, untilCalled, mostAtOnce } = await startProvider(
      () => ({ limit: limit('api', options) }),
      { nodes: 3, callMs: 200 },
    );
    for (const name of ['n2', 'n3']) sim.kill(name);
    await sim.advance(15_000);
    await send('go', keysOf('a', 150));
    for (const name of ['n2', 'n3']) sim.start(name);
    await untilCalled(150);
    await sim.advance(10_000);
    const workers = new Set(calls.map(({ node }) => node));
    expect([calls.length, workers.size, mostAtOnce()]).toEqual([150, 3, 3]);
  },
);
