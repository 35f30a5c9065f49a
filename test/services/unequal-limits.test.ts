/** What the reference says about nodes whose limits differ. */
import { expect, onTestFinished, test } from 'vitest';
import type { ClusterConfig } from '../../src/index.ts';
import { createSimulation } from '../../src/testing/index.ts';
import { hang } from './simulated.ts';

/** Connects the node `low`, which has the given limits, to `high`, which has the defaults. */
async function connected(limits: NonNullable<ClusterConfig['limits']>) {
  const nodes = [{ name: 'low', config: { limits } }, { name: 'high' }];
  const sim = createSimulation({ nodes });
  onTestFinished(() => sim.dispose());
  sim.start();
  await sim.waitForConvergence();
  const outcome = <T>(promise: Promise<T>) => sim.settle(promise.catch((error) => error));
  return { sim, outcome, low: sim.node('low').cluster, high: sim.node('high').cluster };
}

test('a call above both 64 KiB and the `maxMessageBytes` of its replica fails all pending calls on that link, and the nodes reconnect', async () => {
  const { sim, outcome, low, high } = await connected({ maxMessageBytes: 10_000 });
  await outcome(low.actors.serve('files', { put: () => 'ok', hang }));
  const files = high.actors.service('files');
  const calls = [files.ask('hang'), files.ask('put', 'x'.repeat(70_000))];
  const reasons = calls.map((call) => call.catch(({ reason }) => reason));
  expect(await outcome(Promise.all(reasons))).toEqual(['node_down', 'node_down']);
  await sim.waitForConvergence();
  await outcome(files.waitFor('put'));
  expect(await outcome(files.ask('put', 'x'.repeat(60_000)))).toBe('ok');
});

test('a node does not find the methods of a peer that exceed its own `maxNames`', async () => {
  const { sim, outcome, low, high } = await connected({ maxNames: 2 });
  await outcome(high.actors.serve('early', { get: () => 'ok' }));
  await outcome(high.actors.serve('late', { get: () => 'ok' }));
  await sim.advance(60_000);
  expect(await outcome(low.actors.service('early').ask('get'))).toBe('ok');
  expect(await outcome(low.actors.service('late').ask('get'))).toMatchObject({
    name: 'EmptyGroupError',
  });
  expect(await outcome(high.actors.service('late').ask('get'))).toBe('ok');
});
