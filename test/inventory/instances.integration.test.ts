import { expect, test } from 'vitest';
import { createActor } from 'xstate';
import { Instance } from '../../src/inventory/instance.ts';
import { Inventory } from '../../src/inventory/inventory.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';
import { ALL, light, NODE } from './instances.fixtures.ts';

test('among 100,000 instances, a lookup by key uses an index, and listing a page does not scan them all', () => {
  const inventory = new Inventory(new TestClock());
  const record = inventory.machineOf('actor:light', light);
  if (record === null) throw new Error('the machine is the first');
  const off = createActor(light).start();
  const add = (key: number) => {
    const instance = new Instance(off, record, key);
    instance.rested(off.getSnapshot());
    return instance;
  };
  const crowd = Array.from({ length: 100_000 }, (_, key) => add(key));
  let steps = 0;
  // Only every hundredth instance counts its visits, as instrumenting all would take long.
  for (const instance of crowd.filter((_, key) => key % 100 === 0)) {
    let { newer } = instance;
    const get = () => {
      steps += 1;
      return newer;
    };
    const set = (next: typeof newer) => {
      newer = next;
    };
    Object.defineProperty(instance, 'newer', { get, set });
  }
  const stepsOf = (question: () => unknown) => {
    steps = 0;
    const answer = question();
    return { answer, steps };
  };
  const show = (key: number) => stepsOf(() => inventory.show('actor:light', `${key}`, NODE)?.key);
  // The first lookup builds an index.
  expect(show(5)).toEqual({ answer: '5', steps: 1_000 });
  expect(show(99_999)).toEqual({ answer: '99999', steps: 0 });
  add(100_000);
  crowd[7]?.ended();
  expect([show(100_000).answer, show(7).answer]).toEqual(['100000', undefined]);
  const page = { ...ALL, limit: 200 };
  const listed = stepsOf(() => inventory.list('actor:light', NODE, page).rows.length);
  expect(listed.answer).toBe(200);
  expect(listed.steps).toBeLessThan(10);
  expect(stepsOf(() => inventory.counts()[0]?.running)).toEqual({ answer: 100_000, steps: 0 });

  const pages = stepsOf(() => {
    let after: string | null = null;
    let count = 0;
    do {
      const { rows, next } = inventory.list('actor:light', NODE, { ...page, after });
      count += rows.length;
      after = next;
    } while (after !== null);
    return count;
  });
  expect(pages.answer).toBe(100_000);
  // A few visits per instance, however many pages come before its own.
  expect(pages.steps).toBeLessThan(5_000);
});
