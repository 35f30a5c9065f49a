import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { simulated } from '../../services/simulated.ts';

test.each([
  ['cannot be sent', 0, 'not_serializable'],
  ['comes after the timeout', 10_000, 'timeout'],
])('the stream in the reply of an actor is closed if that reply %s', async (_, delayMs, reason) => {
  const { on, outcome, pause, sim } = await simulated(1);
  const body = new PassThrough();
  on(1).behaviors.register('download', () => pause(delayMs).then(() => ({ body })));
  const ref = await sim.settle(on(1).spawn('download'));
  expect(await outcome(ref.ask('file'))).toMatchObject({ reason });
  await sim.advance(delayMs);
  expect([body.destroyed, body.listenerCount('error')]).toEqual([true, 1]);
});
