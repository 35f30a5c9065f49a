import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { PerKey } from '../../../src/sharding/keys/per-key.ts';
import { turns } from './per-key.fixtures.ts';

test('`PerKey` holds no entries after tasks for 100,000 keys have finished', async () => {
  const tasks = new PerKey();
  for (let key = 0; key < 100_000; key += 1) await tasks.run(`key-${key}`, () => key);
  await turns();
  expect(tasks.size).toBe(0);
  expect(await tasks.run('key-1', () => 'again')).toBe('again');
});

test('despite random cancels, the tasks of a key never overlap, keep their order, and all settle', async () => {
  const task = fc.record({
    key: fc.constantFrom('a', 'b'),
    works: fc.nat({ max: 5 }),
    cancelledAfter: fc.option(fc.nat({ max: 10 })),
  });
  const plan = fc.array(task, { minLength: 1, maxLength: 60, size: 'max' });
  await fc.assert(
    fc.property(plan, async (planned) => {
      const tasks = new PerKey();
      const working = new Set<string>();
      const begun: number[] = [];
      const settled = planned.map(async ({ key, works, cancelledAfter }, index) => {
        const controller = new AbortController();
        const done = tasks.run(
          key,
          async () => {
            expect(working.has(key)).toBe(false);
            working.add(key);
            begun.push(index);
            for (let turn = 0; turn < works; turn += 1) await Promise.resolve();
            working.delete(key);
          },
          controller,
        );
        const outcome = done.then(
          () => 'done',
          () => 'cancelled',
        );
        if (cancelledAfter !== null) {
          for (let turn = 0; turn < cancelledAfter; turn += 1) await Promise.resolve();
          controller.abort();
        }
        return outcome;
      });
      const outcomes = await Promise.all(settled);
      const done = outcomes.flatMap((outcome, index) => (outcome === 'done' ? [index] : []));
      for (const key of ['a', 'b']) {
        const of = (indices: readonly number[]) => indices.filter((at) => planned[at]?.key === key);
        expect(of(begun)).toEqual(of(done));
      }
      await turns();
      expect([working.size, tasks.size]).toEqual([0, 0]);
    }),
  );
});
