import { expect, onTestFinished, test } from 'vitest';
import { defineQueue, type Queue, queue } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { observedStore } from '../../../src/testing/simulation/observed-store.ts';
import { MINUTE_MS, range } from './queue-site.ts';

test('paused and idle keys are neither read nor written, even by a new owner', async () => {
  let [statements, hooks] = [0, undefined as Queue | undefined];
  const sim = createSimulation({
    seed: 1,
    nodes: 1,
    onStart: ({ cluster }) => {
      const store = observedStore(sim.store, (session) => {
        for (const name of ['read', 'write'] as const) {
          const real = session[name].bind(session);
          Reflect.set(session, name, (request: never) => {
            statements += 1;
            return real(request);
          });
        }
      });
      hooks = queue(cluster, defineQueue({ name: 'hooks', run() {} }), { store });
    },
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.advance(8_000);
  await sim.settle(Promise.all(range(20).map((n) => hooks?.pause(`${n}`))));
  await sim.settle(Promise.all(range(40).map((n) => hooks?.add(n, { key: `${n}` }))));
  await sim.advance(MINUTE_MS);
  expect(statements).toBeGreaterThan(40);
  statements = 0;
  await sim.advance(3 * MINUTE_MS);
  sim.kill('n1');
  sim.start('n1');
  await sim.advance(3 * MINUTE_MS);
  expect(statements).toBe(0);
});
