import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineKind, entities } from '../../../src/durable/index.ts';
import { createSimulation } from '../../../src/testing/index.ts';

const kind = defineKind({
  name: 'orders',
  machine: createMachine({
    context: { payments: 0 },
    on: { pay: { actions: assign({ payments: ({ context }) => context.payments + 1 }) } },
  }),
});

test('watchers are notified of a write whose reply is lost across a failed hand-over', async () => {
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onStart: ({ cluster }) => void entities(cluster, kind),
  });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  const orders = entities(sim.node('n1').cluster, kind);
  const created = Array.from({ length: 40 }, (_, at) => orders.create(`k${at}`));
  const all = await sim.settle(Promise.all(created));
  const seen: number[] = [];
  const subscriptions = all.map((order, at) =>
    order.snapshots$.subscribe(({ context }) => {
      seen[at] = context.payments;
    }),
  );
  await sim.advance(1_000);

  sim.store.degrade({ lostReplies: 1 }, 'n1');
  const asks = all.map((order) => order.ask({ type: 'pay' }, { timeoutMs: 30_000 }));
  await sim.advance(3);
  sim.store.degrade({}, 'n1');
  sim.start('n2');
  await sim.advance(800);
  // The shards are being handed over to n2, but end up staying where they are.
  sim.store.restart({ downMs: 3_000 });
  sim.kill('n2');
  await sim.settle(Promise.all(asks));
  await sim.advance(1_000);

  for (const subscription of subscriptions) subscription.unsubscribe();
  expect(seen).toEqual(Array(40).fill(1));
});
