/** Commands for actors without a name, with nodes of this process. */
import { expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { startPair } from '../../actors/actor-pair.ts';
import { callProgram } from '../../support/call-program.ts';

const lamp = createMachine({ initial: 'off', states: { off: { on: { press: 'on' } }, on: {} } });

test('commands accept the ids that `ls actors` prints, and require `@node` if several nodes have the same id', async () => {
  const { here, there } = await startPair();
  for (const { actors } of [here, there]) actors.behaviors.register('lamp', lamp);
  for (const on of [here.id, there.id, there.id]) await here.actors.spawn('lamp', { on });
  const call = (...args: readonly string[]) => callProgram([...args, '--seed', here.id]);
  const stateOf = async (command: string, target: string) => {
    const { value, state } = JSON.parse((await call(command, target, '--json')).stdout);
    return value ?? state;
  };

  expect(await call('send', 'lamp/2', 'press')).toEqual({ code: 0, stdout: '', stderr: '' });
  expect(await stateOf('snapshot', 'lamp/2')).toBe('on');

  expect(await call('send', 'lamp/1', 'press')).toEqual({
    ...{ code: 1, stdout: '' },
    stderr: `chartmesh: several nodes have lamp/1\nName one: lamp/1@${here.id}, lamp/1@${there.id}.\n`,
  });
  await call('send', `lamp/1@${there.id}`, 'press');
  expect(await stateOf('snapshot', 'lamp/1@here')).toBe('off');
  expect(await stateOf('show', 'lamp/1@there')).toBe('on');

  expect((await call('snapshot', 'lamp/2@here')).stderr).toContain(`no lamp/2 on ${here.id}\n`);
});
