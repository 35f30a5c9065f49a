/** Idle entities keep a version that was rolled back, so its number is not free until a `migrate`. */
import { expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { Deploy, kindOf } from './deploy.ts';

const waitingIn = (state: string) =>
  createMachine({ initial: state, on: { look: {} }, states: { [state]: {} } });

test('after a rollback, `check` advises `migrate` before the version is raised again, and no entity then skips its migration', async () => {
  const deploy = new Deploy();
  onTestFinished(() => deploy.sim.dispose());
  await deploy.serve(kindOf('orders', waitingIn('unpaid'), {}, 2));
  await deploy.sim.settle(deploy.tell('orders', 'idle', ['look']));
  const firstWith = (state: string) =>
    kindOf('orders', waitingIn(state), { 2: { states: { unpaid: state } } }, 1);
  const rolledBack = firstWith('open');
  await deploy.serve(rolledBack);
  await deploy.sim.settle(deploy.tell('orders', 'new', ['look']));

  const { findings } = await deploy.check(firstWith('due'));
  expect(findings.find(({ keys }) => keys.includes('new'))?.remedy).toContain(
    'run `chartmesh migrate` with the deployed code, so that no entity of the former version 2 is left, and then raise version to 2',
  );

  await deploy.migrate(rolledBack);
  await deploy.serve(kindOf('orders', waitingIn('due'), { 1: { states: { open: 'due' } } }));
  expect((await deploy.state('orders', 'idle')).value).toBe('due');
});
