import { expect, test } from 'vitest';
import { Envelope, meshTransport } from '../../src/sharding/index.ts';
import { createSimulation } from '../../src/testing/index.ts';

test('a request to a handler that never returns times out after 5 s by default', async () => {
  const sim = createSimulation({ seed: 1, nodes: 2 });
  sim.start();
  await sim.waitForConvergence();
  const [near, far] = [sim.node('n1'), sim.node('n2')];
  const [asking, working] = [meshTransport(near.cluster), meshTransport(far.cluster)];
  await sim.settle(working.subscribeShard(1, () => new Promise<undefined>(() => {})));
  const failures: unknown[] = [];
  const envelope = new Envelope({ shard: 1, type: 'x' }, near.clock);
  asking.request(envelope).catch((error: unknown) => failures.push(error));
  await sim.advance(4_900);
  expect([failures, asking.load().pending, working.load().working]).toEqual([[], 1, 1]);
  await sim.advance(200);
  expect(failures).toMatchObject([
    { code: 'REQUEST_TIMEOUT', timeoutMs: 5_000, shard: 1, delivered: 'maybe' },
  ]);
  expect(asking.load().pending).toBe(0);
  await sim.dispose();
});
