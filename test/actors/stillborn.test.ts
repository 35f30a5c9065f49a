import { expect, test } from 'vitest';
import { spawnOn, startEnd } from './actor-pair.ts';
import { downOf } from './downs.ts';

const echo = (message: unknown) => message;

/** Actor logic that starts successfully only `starts` times, and throws on every event. */
function brief(starts: number) {
  let left = starts;
  return {
    transition: () => {
      throw new Error('broken');
    },
    getInitialSnapshot: () => {
      left -= 1;
      return left < 0 ? undefined : { status: 'active' };
    },
    getPersistedSnapshot: (state: unknown) => state,
  };
}

test('actors that fail to start do not count against `maxActors`', async () => {
  const here = await startEnd('here', { limits: { maxActors: 1 } });
  here.actors.behaviors.register('stillborn', brief(0));
  for (let n = 0; n < 3; n += 1) {
    await expect(here.actors.spawn('stillborn')).rejects.toMatchObject({
      reason: 'failed',
      cause: { name: 'TypeError' },
    });
  }
  expect(await (await spawnOn(here, here, echo)).ask('x')).toBe('x');
});

test('an actor whose restart fails ends with that error', async () => {
  const here = await startEnd('here');
  const restart = { when: 'onError', maxRestarts: 1, minDelayMs: 1, maxDelayMs: 1 } as const;
  here.actors.behaviors.register('brief', brief(1), { restart });
  const ref = await here.actors.spawn('brief');
  const down = downOf(here, ref);
  ref.send({ type: 'x' });
  expect(await down).toMatchObject({ reason: 'error', error: { name: 'TypeError' } });
});
