import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { busyNode, nameOf } from './attached-inspectors.fixtures.ts';

test('an inspector does not keep an ended room in memory', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc');
  const { sim, cluster, games } = await busyNode();
  const contexts: WeakRef<object>[] = [];
  cluster.attachInspector((event) => {
    if (event.type === '@xstate.snapshot' && nameOf(event) === 'games/g1')
      contexts.push(new WeakRef(Reflect.get(event.snapshot, 'context')));
  });
  await sim.settle(games.forget('g1'));
  await sim.advance(60_000);
  expect(contexts.length).toBeGreaterThan(0);
  await expect
    .poll(() => {
      collect();
      return contexts.filter((context) => context.deref()).length;
    })
    .toBe(0);
});
