/** The definition of `limit`, its queue, and its effect in plain XState. */
import { expect, test } from 'vitest';
import { createActor, SimulatedClock } from 'xstate';
import { TicketQueue } from '../../../src/durable/machine/ticket-queue.ts';
import { type LimitOptions, limit, type StepOptions, step } from '../../../src/machine.ts';
import { tick } from '../executor/world.ts';

test.each<[string, unknown, string]>([
  ['', { concurrency: 1 }, 'the name of a limit has 1 to 100'],
  ['a', undefined, 'the options of limit are an object'],
  ['a', {}, "the limit 'a' needs concurrency, rate or perGroup"],
  ['a', { concurency: 1 }, 'concurrency'],
  ['a', { concurrency: 0 }, 'concurrency must be a number from 1'],
  ['a', { perGroup: 1.5 }, 'perGroup must be a number from 1, without a fraction'],
  ['a', { rate: 5 }, 'the settings of rate are an object'],
  ['a', { rate: { count: 5 } }, 'rate.perMs must be a number from 1'],
  ['a', { concurrency: 1, graceMs: 100 }, 'graceMs must be a number from 3000'],
])('limit(%j, %j) is refused', (name, options, message) => {
  expect(() => limit(name, options as LimitOptions)).toThrow(message);
});

test.each<[unknown, string]>([
  [{ limit: { name: 'a', concurrency: 1 } }, 'limit must come from limit(name, options)'],
  [{ limit: limit('a', { concurrency: 1 }), concurrency: 1 }, 'either limit or concurrency'],
  [{ limit: limit('a', { perGroup: 1 }) }, 'so the step needs a group'],
  [{ group: () => 'a' }, 'group needs limit or concurrency'],
  [{ concurrency: 1, group: 'a' }, 'group must be a function'],
])('a step with %j is refused', (options, message) => {
  expect(() => step(async () => {}, options as StepOptions)).toThrow(message);
});

test('two steps share a rate, by the clock of their actors', async () => {
  const clock = new SimulatedClock();
  const shared = limit('mail', { rate: { count: 2, perMs: 1_000 } });
  const starts: number[] = [];
  const steps = [1, 2].map(() => step(async () => starts.push(clock.now()), { limit: shared }));
  for (const logic of [...steps, ...steps, ...steps]) createActor(logic, { clock }).start();
  for (let round = 0; round < 4; round += 1) {
    await tick();
    clock.increment(500);
  }
  expect(starts).toEqual([0, 0, 1_000, 1_000, 2_000, 2_000]);
});

test('a group at `perGroup` lets the others pass', async () => {
  const begun: string[] = [];
  const logic = step<unknown, string>(async ({ input }) => begun.push(input), {
    limit: limit('mail', { perGroup: 1 }),
    group: ({ input }) => input.charAt(0),
  });
  for (const input of ['a1', 'a2', 'b1']) createActor(logic, { input }).start();
  expect(begun).toEqual(['a1', 'b1']);
  await tick();
  expect(begun).toEqual(['a1', 'b1', 'a2']);
});

test('the queue returns the oldest first, whatever was removed from it', () => {
  const items = Array.from({ length: 101 }, (_, n) => {
    return { group: '', queuedAt: (n * 37) % 101, arrival: 0, index: -1 };
  });
  const queue = new TicketQueue<(typeof items)[number]>();
  for (const item of items) queue.add(item);
  for (const item of items) if (item.queuedAt % 2 === 1) queue.remove(item);
  const taken = Array.from({ length: queue.size }, () => queue.take('')?.queuedAt);
  expect(taken).toEqual(Array.from({ length: 51 }, (_, n) => 2 * n));
});
