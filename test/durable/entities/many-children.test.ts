/**
 * Parents with many children: the cost of unloading them, and the warning about too many children.
 */
import { expect, onTestFinished, test } from 'vitest';
import { StateMachine } from 'xstate';
import { startParents } from './many-children.fixtures.ts';

test('unloading a parent keeps all its children', async () => {
  const { sim, parents, create } = await startParents();
  await create('a', 'ship', 100);
  await sim.advance(5_000);
  expect((await sim.settle(parents.get('a').snapshot()))?.questions).toHaveLength(100);
});

test('the work of unloading a parent grows linearly, not quadratically, with the number of its children', async () => {
  const { transition } = StateMachine.prototype;
  let copied = 0;
  // Method syntax keeps the function's name, by which chartmesh recognizes XState's own
  // `transition`.
  Object.assign(StateMachine.prototype, {
    transition(...given: Parameters<typeof transition>) {
      const [{ children }, { type }] = given;
      // XState copies the remaining children for each one that it stops.
      const count = Object.keys(children).length;
      if (type === 'xstate.stop') copied += (count * (count + 1)) / 2;
      return transition.apply(this, given);
    },
  });
  onTestFinished(() => void Object.assign(StateMachine.prototype, { transition }));
  const { sim, create } = await startParents();
  await create('a', 'ship', 160);
  await sim.advance(5_000);
  expect(copied).toBeGreaterThanOrEqual(160);
  // Stopping all children in one transition would make 12,880 copies.
  expect(copied).toBeLessThan(160 * 20);
});

test('forgetting a parent aborts each of its steps', async () => {
  const { sim, parents, create, signals } = await startParents();
  await create('a', 'wait', 40);
  await sim.advance(100);
  await sim.settle(parents.forget('a'));
  await sim.advance(100);
  expect(signals.map(({ reason }) => reason?.reason)).toEqual(Array(40).fill('cancelled'));
});
