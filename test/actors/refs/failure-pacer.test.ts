/** Subscribers that retry `snapshots$` of an actor whose node is gone. */
import { setImmediate } from 'node:timers/promises';
import { firstValueFrom, retry, tap } from 'rxjs';
import { expect, test } from 'vitest';
import { addWorker, outcomeOf, services } from '../../api/services.ts';

async function lostActor() {
  const { sim, actorsOf } = await services({ nodes: 2 });
  await addWorker(sim, 'n2');
  const ref = actorsOf('n1').whereis('n2');
  if (!ref) throw new Error('the name has not arrived');
  await sim.settle(sim.node('n2').cluster.stop());
  await sim.advance(100);
  return { sim, snapshots$: ref.snapshots$ };
}

test('`retry` without a delay pauses after 64 failures, and continues later', async () => {
  const { sim, snapshots$ } = await lostActor();
  let failures = 0;
  const outcome = outcomeOf(
    firstValueFrom(snapshots$.pipe(tap({ error: () => failures++ }), retry(299))),
  );
  await setImmediate();
  expect(failures).toBe(64);
  expect(await sim.settle(outcome)).toBe('node_down, no');
  expect(failures).toBe(300);
  expect(await outcomeOf(firstValueFrom(snapshots$))).toBe('node_down, no');
});

test('100 concurrent subscribers all fail without an advance of the clock', async () => {
  const { snapshots$ } = await lostActor();
  const outcomes = Array.from({ length: 100 }, () => outcomeOf(firstValueFrom(snapshots$)));
  expect(await Promise.all(outcomes)).toEqual(Array(100).fill('node_down, no'));
});

test('subscriptions to 20 different lost actors fail in a row without an advance of the clock', async () => {
  const { sim, actorsOf } = await services({ nodes: 2 });
  actorsOf('n2').behaviors.register('idle', () => {});
  const spawn = () => actorsOf('n1').spawn('idle', { on: sim.node('n2').id });
  const refs = await sim.settle(Promise.all(Array.from({ length: 20 }, spawn)));
  await sim.settle(sim.node('n2').cluster.stop());
  await sim.advance(100);
  for (const ref of refs)
    expect(await outcomeOf(firstValueFrom(ref.snapshots$))).toBe('node_down, no');
});
