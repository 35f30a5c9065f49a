import { expect, onTestFinished, test, vi } from 'vitest';
import { createMachine, type MachineContext, StateMachine } from 'xstate';
import { openShop } from './process.ts';
import { count } from './world.ts';

test('an entity takes usual steps without XState, and leaves the others to it', async () => {
  const transition = vi.spyOn(StateMachine.prototype, 'transition');
  onTestFinished(() => transition.mockRestore());
  const machine = createMachine({
    context: (): MachineContext => ({ n: 0 }),
    on: { USUAL: { actions: count('n') }, GUARDED: { guard: () => true, actions: count('n') } },
  });
  const { ask, execution } = openShop(machine);
  transition.mockClear();
  for (const type of ['USUAL', 'GUARDED', 'USUAL']) await ask({ type });
  expect(transition.mock.calls.map(([, { type }]) => type)).toEqual(['GUARDED']);
  expect(execution.snapshot).toMatchObject({ context: { n: 3 } });
});
