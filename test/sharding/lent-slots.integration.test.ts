import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { asking, codeOf } from './lent-slots.fixtures.ts';

test('all handler slots are free again after any sequence of cancellations and timeouts', async () => {
  const message = fc.record({
    key: fc.constantFrom('a', 'b', 'c', 'd'),
    abortAt: fc.option(fc.nat({ max: 30 })),
    timeoutMs: fc.constantFrom(5, 1_000),
  });
  const plan = fc.record({
    messages: fc.array(message, { minLength: 5, maxLength: 40, size: 'max' }),
    maxConcurrentHandlers: fc.integer({ min: 1, max: 3 }),
    maxConcurrentPerShard: fc.constantFrom(1, 2, Number.POSITIVE_INFINITY),
  });
  await fc.assert(
    fc.property(plan, async ({ messages, ...limits }) => {
      const { clock, transport, client, ask, most } = await asking(limits);
      const asked = messages.map(async ({ key, abortAt, timeoutMs }) => {
        const controller = new AbortController();
        const { signal } = controller;
        const answer = client.requestKey(key, 'Ask', '', { signal, timeoutMs }).catch(codeOf);
        for (let turn = 0; turn < (abortAt ?? 0); turn += 1) await setImmediate();
        if (abortAt !== null) controller.abort();
        return answer;
      });
      await clock.pass(10);
      await Promise.all(asked);
      await clock.quiet();
      expect(transport.load()).toMatchObject({ pending: 0, working: 0, waiting: 0 });
      const keys = Array.from({ length: 12 }, (_, index) => `${index % 6}`);
      expect(await Promise.all(keys.map((key) => ask(key)))).toEqual(keys);
      expect(most()).toBe(Math.min(limits.maxConcurrentHandlers, limits.maxConcurrentPerShard));
      await transport.close();
    }),
    { numRuns: 60 },
  );
});
