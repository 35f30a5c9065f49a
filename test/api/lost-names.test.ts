import { expect, test } from 'vitest';
import { services } from './services.ts';

/** Two nodes register the names during a partition, `n1` first, and then meet again. */
async function conflict(names: string[], { isSubscribed = false } = {}) {
  const { sim, actorsOf } = await services({ nodes: [{ name: 'n1' }, { name: 'n2' }] });
  const warnings: string[] = [];
  const lost: string[] = [];
  if (isSubscribed) actorsOf('n2').nameLost$.subscribe(({ name }) => lost.push(name));
  sim.cut(['n1'], ['n2']);
  await sim.advance(20_000);
  for (const node of ['n1', 'n2']) {
    sim.node(node).cluster.events$.subscribe((event) => {
      if (event.type === 'warning' && event.code === 'CHARTMESH_NAME_LOST') {
        warnings.push(event.message);
      }
    });
    const ref = await sim.settle(actorsOf(node).spawn('work'));
    for (const name of names) await sim.settle(actorsOf(node).register(name, ref));
    await sim.advance(1_000);
  }
  sim.heal();
  await sim.waitForConvergence();
  await sim.advance(1_000);
  return { warnings, lost };
}

test('a node warns when its actor loses a registered name to an older registration after a partition', async () => {
  const { warnings } = await conflict(['dispatcher']);
  expect(warnings).toEqual([
    expect.stringMatching(/^the actor n2@\S+ has lost the name "dispatcher" to n1@/),
  ]);
});

test('a node does not warn about a lost name if `nameLost$` has a subscriber', async () => {
  expect(await conflict(['dispatcher'], { isSubscribed: true })).toEqual({
    warnings: [],
    lost: ['dispatcher'],
  });
});

test('a node that loses twenty names warns only eight times', async () => {
  const { warnings } = await conflict(Array.from({ length: 20 }, (_, index) => `room-${index}`));
  expect(warnings).toHaveLength(8);
});
