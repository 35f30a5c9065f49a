import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Slots } from '../../../src/sharding/requests/slots.ts';
import { setUp } from './slots.fixtures.ts';

test('100,000 queued tasks that finish synchronously all run in one slot, without a stack overflow', () => {
  const { slots, begun, task } = setUp(1, 100_000);
  const first = task('first');
  slots.admit(first);
  for (let number = 0; number < 100_000; number += 1) {
    slots.admit(task('next', { endsAtOnce: true }));
  }
  slots.release(first);
  expect([begun.length, slots.working, slots.waiting.size]).toEqual([100_001, 0, 0]);
});

/**
 * A task that makes one valid call to `Slots` (admit, lend, park, resume or release) on each
 * `step`.
 */
class Wanderer {
  readonly #slots: Slots<Wanderer>;
  readonly #endsAtOnce: boolean;
  readonly shard: number;
  readonly bytes = 1;
  state: 'new' | 'waits' | 'works' | 'lends' | 'is aside' | 'comes back' | 'is over' = 'new';

  constructor(slots: Slots<Wanderer>, shard: number, endsAtOnce: boolean) {
    this.#slots = slots;
    this.shard = shard;
    this.#endsAtOnce = endsAtOnce;
  }

  start(): void {
    this.state = 'works';
    if (this.#endsAtOnce) this.#end();
  }

  resumed(): void {
    this.start();
  }

  step(way: 'end' | 'lend' | 'step aside'): void {
    const slots = this.#slots;
    if (this.state === 'new') {
      this.state = 'waits';
      slots.admit(this);
    } else if (this.state === 'lends') {
      this.state = 'works';
      slots.reclaim(this);
    } else if (this.state === 'is aside') {
      this.state = 'comes back';
      slots.resume(this);
    } else if (this.state === 'works') this.#work(way);
  }

  #work(way: 'end' | 'lend' | 'step aside'): void {
    if (way === 'end') return this.#end();
    this.state = way === 'lend' ? 'lends' : 'is aside';
    if (way === 'lend') this.#slots.lend(this);
    else this.#slots.park(this);
    this.#slots.startWaiting();
  }

  #end(): void {
    this.state = 'is over';
    this.#slots.release(this);
  }
}

test('no task waits forever, in any order of lending, parking and finishing', async () => {
  const worker = fc.record({ shard: fc.nat({ max: 2 }), endsAtOnce: fc.boolean() });
  const way = fc.constantFrom('end', 'lend', 'step aside');
  const plan = fc.record({
    maxConcurrentHandlers: fc.integer({ min: 1, max: 3 }),
    maxConcurrentPerShard: fc.integer({ min: 1, max: 2 }),
    workers: fc.array(worker, { minLength: 8, maxLength: 8 }),
    steps: fc.array(fc.record({ who: fc.nat({ max: 7 }), way }), { maxLength: 60, size: 'max' }),
  });
  await fc.assert(
    fc.property(plan, ({ workers, steps, ...limits }) => {
      const slots = new Slots<Wanderer>(
        { ...limits, maxWaitingRequests: 8, maxWaitingBytes: 8 },
        () => {},
      );
      const all = workers.map((it) => new Wanderer(slots, it.shard, it.endsAtOnce));
      for (const { who, way } of steps) all[who]?.step(way);
      for (let round = 0; round < 30; round += 1) for (const it of all) it.step('end');
      expect(all.map(({ state }) => state)).toEqual(Array(8).fill('is over'));
      expect([slots.working, slots.waiting.size, slots.parked.size]).toEqual([0, 0, 0]);
    }),
    { numRuns: 2_000 },
  );
});
