/** The calls that an HTTP request makes to a replica of its own node, after a signal. */
import { from, lastValueFrom, toArray } from 'rxjs';
import { expect, onTestFinished, test } from 'vitest';
import type { SignalledNode } from '../../src/system/signals.ts';
import { createSimulation } from '../../src/testing/index.ts';

const ENDLESS = { timeoutMs: Number.POSITIVE_INFINITY };

/** Only n1 has a replica. `signal` begins its stop, with a request that runs until `endRequest`. */
async function serving() {
  const listeners = new Map<string, SignalledNode>();
  const sim = createSimulation({
    nodes: 2,
    ports: ({ name }) => ({
      stopOnSignals: (node) => {
        listeners.set(name, node);
        return () => {};
      },
    }),
  });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const methods = {
    one: () => 1,
    async *rows(count: number) {
      for (let row = 0; row < count; row += 1) {
        await new Promise<void>((resolve) => sim.clock.setTimeout(resolve, 100));
        yield row;
      }
    },
  };
  await sim.settle(sim.node('n1').cluster.actors.serve('reports', methods));
  const on = (name: string) => sim.node(name).cluster.actors.service<typeof methods>('reports');
  let isRunning = true;
  const signal = () =>
    listeners.get('n1')?.stop({
      endsProcess: true,
      elapsedMs: 0,
      drained: Promise.resolve(),
      areRunning: () => isRunning,
      needNode: () => isRunning,
    });
  const endRequest = () => {
    isRunning = false;
  };
  const read = (name: string, count: number) =>
    lastValueFrom(from(on(name).stream('rows', count, ENDLESS)).pipe(toArray())).catch(
      (error) => error.reason,
    );
  return { sim, on, read, signal, endRequest };
}

test('streams without a timeout continue on the node itself, and end at once for other nodes', async () => {
  const { sim, read, signal } = await serving();
  const earlier = [read('n1', 3), read('n2', 3)];
  await sim.advance(150);
  void signal();
  const all = Promise.all([...earlier, read('n1', 2)]);
  expect(await sim.settle(all)).toEqual([[0, 1, 2], 'stopped', [0, 1]]);
});

test('a stream without a timeout does not delay the stop once the requests have ended', async () => {
  const { sim, read, signal, endRequest } = await serving();
  const rows = read('n1', 1_000);
  await sim.advance(150);
  void signal();
  await sim.advance(500);
  endRequest();
  await sim.advance(100);
  expect([sim.node('n1').cluster.getStatus(), await rows]).toEqual(['stopped', 'stopped']);
});

test('`waitFor` and a call with `node` find the replica after it has withdrawn', async () => {
  const { sim, on, signal } = await serving();
  void signal();
  await sim.advance(3_000);
  const named = on('n1').ask('one', undefined, { node: sim.node('n1').id });
  expect(await sim.settle(Promise.all([named, on('n1').waitFor('one')]))).toEqual([1, undefined]);
});
