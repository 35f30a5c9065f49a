import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { ShardOverloadedError } from '../../../src/errors/sharding.ts';
import { keyHandler } from '../../../src/sharding/keys/key-handler.ts';
import { failureOf } from '../failure-of.ts';
import { PatientClock } from '../patient-clock.ts';
import { ask, Gate, settled, turns } from './key-handler.fixtures.ts';

describe('a serial key handler', () => {
  test('lets 10,000 messages of a key wait, and refuses more', async () => {
    const gate = new Gate();
    const handler = keyHandler(() => () => gate.opened.then(() => 'done'), { serial: true });
    const kept = Array.from({ length: 10_001 }, () => ask(handler, 'a'));
    await turns();
    const failure = await failureOf(ask(handler, 'a'));
    expect(failure).toBeInstanceOf(ShardOverloadedError);
    expect(failure).toMatchObject({ full: 'key', delivered: 'no', retryable: true });
    gate.open();
    expect(new Set(await Promise.all(kept))).toEqual(new Set(['done']));
    expect(await ask(handler, 'a')).toBe('done');
  });
});

/** Used memory after a garbage collection. */
function heapUsed(): number {
  setFlagsFromString('--expose-gc');
  const collect: () => void = runInNewContext('gc');
  collect();
  return process.memoryUsage().heapUsed;
}

test('after 30,000 keys with a `cacheSize` of 1,000, only 1,000 handlers remain and no memory has leaked', async () => {
  let [alive, most, created] = [0, 0, 0];
  const handler = keyHandler(
    () => {
      created += 1;
      alive += 1;
      most = Math.max(most, alive);
      return {
        handle: () => 'x',
        close: () => {
          alive -= 1;
        },
      };
    },
    { cacheSize: 1_000 },
  );
  for (let key = 0; key < 10_000; key += 1) await ask(handler, `key-${key}`);
  await settled(handler);
  const before = heapUsed();
  for (let key = 10_000; key < 30_000; key += 1) await ask(handler, `key-${key}`);
  await settled(handler);
  // Less than 25 bytes for each of 20,000 keys.
  expect(heapUsed() - before).toBeLessThan(20_000 * 25);
  expect([created, alive, handler.size, handler.ending]).toEqual([30_000, 1_000, 1_000, 0]);
  expect(most).toBeLessThan(1_100);
  await handler.close();
  expect(alive).toBe(0);
});

test('for any order of requests, a key never has two handlers, and all handlers end', async () => {
  const step = fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'd'),
    createMs: fc.nat({ max: 5 }),
    workMs: fc.nat({ max: 8 }),
    closeMs: fc.nat({ max: 5 }),
    waitMs: fc.constantFrom(0, 0, 0, 3, 20),
    fate: fc.constantFrom('lives', 'lives', 'lives', 'leaves', 'fails'),
  });
  const steps = fc.array(step, { minLength: 1, maxLength: 50, size: 'max' });
  await fc.assert(
    fc.property(steps, fc.boolean(), async (planned, closesEarly) => {
      const clock = new PatientClock();
      const alive = new Map<string, number>();
      const wait = (ms: number) => new Promise<void>((resolve) => clock.setTimeout(resolve, ms));
      let next = planned[0];
      const count = (key: string, by: number) => {
        alive.set(key, (alive.get(key) ?? 0) + by);
        expect(alive.get(key)).toBeLessThanOrEqual(1);
      };
      const handler = keyHandler(
        async (key, lease) => {
          const plan = next;
          await wait(plan?.createMs ?? 0);
          if (plan?.fate === 'fails') throw new Error('as planned');
          count(key, 1);
          let hasLeft = false;
          return {
            handle: async () => {
              await wait(plan?.workMs ?? 0);
              if (plan?.fate !== 'leaves' || hasLeft) return;
              hasLeft = true;
              count(key, -1);
              lease.leave();
            },
            close: async () => {
              await wait(plan?.closeMs ?? 0);
              count(key, -1);
            },
          };
        },
        { cacheSize: 2, idleMs: 15, clock },
      );
      let settledCount = 0;
      for (const plan of planned) {
        next = plan;
        ask(handler, plan.key).then(
          () => (settledCount += 1),
          () => (settledCount += 1),
        );
        if (plan.waitMs > 0) await clock.pass(plan.waitMs);
      }
      if (!closesEarly) await clock.pass(500);
      const closed = handler.close();
      await clock.pass(500);
      await closed;
      expect(settledCount).toBe(planned.length);
      expect([...alive.values()].every((number) => number === 0)).toBe(true);
      expect([handler.size, handler.ending, clock.pending]).toEqual([0, 0, 0]);
    }),
    { numRuns: 60 },
  );
});
