/** `runEntity`: a parent creates a child entity, awaits its output, and cancels it on leaving. */
import { expect, test } from 'vitest';
import { createActor, toPromise } from 'xstate';
import { runEntity } from '../../../src/machine.ts';

const ship = runEntity('parcels', { cancel: { type: 'cancel' } });
const TEA = { key: 'p', input: 'tea' };

test.each([
  [{}, 'cancel must be an event'],
  [{ cancel: 'cancel' }, 'cancel must be an event'],
  [{ cancel: { type: 'xstate.stop' } }, 'cancel must be an event'],
  [{ cancel: null, timeoutMs: 1 }, 'timeoutMs'],
])('runEntity refuses the options %j', (options, message) => {
  expect(() => runEntity('parcels', options as never)).toThrow(message);
});

test('in plain XState, runEntity fails and names the remedy', async () => {
  await expect(toPromise(createActor(ship, { input: TEA }).start())).rejects.toMatchObject({
    reason: 'not_used',
    cause: { message: expect.stringContaining('machine.provide') },
  });
});
