import { describe, expect, test } from 'vitest';
import type { ReplyTo } from '../../../src/actors/association/reply-to.ts';
import { spawnOn } from '../actor-pair.ts';
import { PLACES } from '../actor-places.ts';
import { settled } from '../downs.ts';

/** A promise, with the function to resolve the promise. */
function latch<T = void>() {
  let resolve: (value: T) => void = () => {};
  const promise = new Promise<T>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

/** An actor function that reads `replyTo.signal` only when the test calls `goesOn`. */
function late() {
  const [begun, goesOn, looked] = [latch(), latch(), latch<boolean>()];
  const behavior = async (_: unknown, replyTo: ReplyTo | undefined) => {
    begun.resolve();
    await goesOn.promise;
    looked.resolve(replyTo?.signal.aborted === true);
  };
  return { behavior, begun: begun.promise, goesOn: goesOn.resolve, looked: looked.promise };
}

describe.each(PLACES)(
  '`replyTo.signal`, when an actor function %s first reads it after an await,',
  (_, start) => {
    test('is aborted if the ask was cancelled earlier', async () => {
      const { here, there } = await start();
      const { behavior, begun, goesOn, looked } = late();
      const ref = await spawnOn(here, there, behavior);
      const controller = new AbortController();
      const asked = ref.ask('x', { signal: controller.signal }).catch(({ reason }) => reason);
      await begun;
      controller.abort();
      expect(await asked).toBe('cancelled');
      await settled(here, there);
      goesOn();
      expect(await looked).toBe(true);
    });

    test('is aborted if the actor was stopped earlier', async () => {
      const { here, there } = await start();
      const { behavior, begun, goesOn, looked } = late();
      const ref = await spawnOn(here, there, behavior);
      const asked = ref.ask('x').catch(({ reason }) => reason);
      await begun;
      await ref.stop();
      expect(await asked).toBe('stopped');
      goesOn();
      expect(await looked).toBe(true);
    });

    test('is not aborted while the caller waits for the answer', async () => {
      const { here, there } = await start();
      const { behavior, begun, goesOn, looked } = late();
      const ref = await spawnOn(here, there, behavior);
      const asked = ref.ask('x');
      await begun;
      goesOn();
      expect(await looked).toBe(false);
      await ref.stop();
      await asked.catch(() => {});
    });
  },
);

test.each(PLACES)(
  '`replyTo.signal` emits `abort` when the asked actor %s is stopped',
  async (_, start) => {
    const { here, there } = await start();
    const aborted = latch<string>();
    const ref = await spawnOn(here, there, (_: unknown, replyTo: ReplyTo | undefined) => {
      replyTo?.signal.addEventListener('abort', () => aborted.resolve('aborted'));
      return aborted.promise;
    });
    const asked = ref.ask('x').catch(({ reason }) => reason);
    await settled(here, there);
    await ref.stop();
    expect(await aborted.promise).toBe('aborted');
    expect(await asked).toBe('stopped');
  },
);
