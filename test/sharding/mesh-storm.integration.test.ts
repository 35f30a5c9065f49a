import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Envelope, meshTransport, ShardingError } from '../../src/sharding/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { allOrFew } from '../support/cases.ts';

const request = fc.record({
  atMs: fc.nat({ max: 60 }),
  workMs: fc.constantFrom(null, 0, 5, 30),
  timeoutMs: fc.integer({ min: 1, max: 80 }),
  abortAfterMs: fc.option(fc.nat({ max: 40 })),
  bytes: fc.constantFrom(0, 10, 2_000_000),
});

const end = fc.constantFrom('close near', 'close far', 'stop near', 'stop far', 'kill far', 'cut');

test('all requests settle and none leaks after any close, stop, kill or partition', async () => {
  const plan = fc.record({
    seed: fc.nat(),
    requests: fc.array(request, { minLength: 1, maxLength: 30, size: 'max' }),
    ends: fc.array(fc.record({ end, atMs: fc.nat({ max: 80 }) }), { maxLength: 3 }),
  });
  await fc.assert(
    fc.property(plan, async ({ seed, requests, ends }) => {
      const sim = createSimulation({ seed, nodes: 2, config: { heartbeatIntervalMs: 500 } });
      sim.start();
      await sim.waitForConvergence();
      const [near, far] = [sim.node('n1'), sim.node('n2')];
      const [asking, working] = [meshTransport(near.cluster), meshTransport(far.cluster)];
      const { clock } = far;
      const subscribed = working.subscribeShard(1, ({ type, data }) => {
        if (type === 'null') return data;
        return new Promise((resolve) => clock.setTimeout(() => resolve(data), Number(type)));
      });
      await sim.settle(subscribed);
      const deeds: Record<string, () => unknown> = {
        'close near': () => asking.close({ timeoutMs: 20 }),
        'close far': () => working.close({ timeoutMs: 20 }),
        'stop near': () => near.cluster.stop(),
        'stop far': () => far.status === 'running' && far.cluster.stop(),
        'kill far': () => far.status !== 'off' && sim.kill('n2'),
        cut: () => sim.cut('n1', 'n2'),
      };
      let settled = 0;
      for (const [index, asked] of requests.entries()) {
        const { atMs, workMs, timeoutMs, abortAfterMs, bytes } = asked;
        near.clock.setTimeout(() => {
          const controller = new AbortController();
          if (abortAfterMs !== null) {
            near.clock.setTimeout(() => controller.abort(), abortAfterMs);
          }
          // Each request has distinct data, so that a mixed-up answer would be noticed.
          const data = new Uint8Array(bytes).fill(index);
          const envelope = new Envelope({ shard: 1, type: String(workMs), data }, near.clock);
          asking.request(envelope, { timeoutMs, signal: controller.signal }).then(
            (answer) => {
              expect(Buffer.compare(answer, data)).toBe(0);
              settled += 1;
            },
            (error: unknown) => {
              expect(error).toBeInstanceOf(ShardingError);
              settled += 1;
            },
          );
        }, atMs);
      }
      for (const { end: what, atMs } of ends) near.clock.setTimeout(() => deeds[what]?.(), atMs);
      await sim.advance(500);
      expect(settled).toBe(requests.length);
      expect(asking.load().pending).toBe(0);
      if (far.status === 'running') {
        expect(working.load()).toMatchObject({ working: 0, waiting: 0 });
      }
      sim.heal();
      await sim.settle(asking.close());
      await sim.dispose();
    }),
    { numRuns: allOrFew(40, 4) },
  );
});
