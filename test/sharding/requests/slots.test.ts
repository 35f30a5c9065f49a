import { expect, test } from 'vitest';
import { setUp } from './slots.fixtures.ts';

test('tasks start in arrival order up to the concurrency limit, and are refused when the queue is full', () => {
  const { slots, begun, task } = setUp(2, 2);
  const [a, b, c, d] = [task('a'), task('b'), task('c'), task('d')];
  const entered = [a, b, c, d, task('e')].map((it) => slots.admit(it));
  expect(entered).toEqual([true, true, true, true, false]);
  expect([begun, slots.working, slots.waiting.size]).toEqual([['a', 'b'], 2, 2]);
  slots.removeWaiting(c);
  slots.release(a);
  expect([begun, slots.working, slots.waiting.size]).toEqual([['a', 'b', 'd'], 2, 0]);
  slots.release(b);
  slots.release(d);
  expect(slots.working).toBe(0);
});

test('with an infinite concurrency limit, every task starts immediately', () => {
  const { slots, begun, task } = setUp(Number.POSITIVE_INFINITY, 1);
  for (let number = 0; number < 1_000; number += 1) slots.admit(task('any'));
  expect([begun.length, slots.waiting.size]).toEqual([1_000, 0]);
});

test('a shard at its limit does not block other shards, and its own tasks start in order', () => {
  const { slots, begun, task } = setUp(3, 100, 2);
  const of = (shard: number, ...names: string[]) => names.map((name) => task(name, { shard }));
  const [a = task(''), b = task(''), ...more] = of(1, 'a', 'b', 'c', 'd', 'e');
  const [x = task(''), y = task('')] = of(2, 'x', 'y');
  for (const it of [a, b, ...more, x, y]) slots.admit(it);
  expect([begun, slots.waiting.size]).toEqual([['a', 'b', 'x'], 4]);
  slots.release(x);
  expect(begun).toEqual(['a', 'b', 'x', 'y']);
  slots.release(y);
  expect([slots.working, slots.waiting.size]).toEqual([2, 3]);
  const [c = task(''), d = task(''), e = task('')] = more;
  slots.removeWaiting(d);
  slots.release(b);
  slots.release(a);
  expect(begun.slice(4)).toEqual(['c', 'e']);
  for (const it of [c, e]) slots.release(it);
  expect([slots.working, slots.waiting.size]).toEqual([0, 0]);
});

test('a task that is removed just before its turn lets the next one of its shard start', () => {
  const { slots, begun, task } = setUp(1, 100, 1);
  const [first, second, third] = [0, 1, 1].map((shard, at) => task(`${at}`, { shard }));
  if (!first || !second || !third) throw new Error('three tasks');
  for (const it of [first, second, third]) slots.admit(it);
  slots.removeWaiting(second);
  slots.release(first);
  expect(begun).toEqual(['0', '2']);
});

test('a task is refused if the queue would exceed `maxWaitingBytes`', () => {
  const { slots, task } = setUp(1, 100);
  const half = task('half', { bytes: 500_000 });
  const entered = [task('any', { bytes: 5_000_000 }), half, task('more', { bytes: 500_001 })];
  expect(entered.map((it) => slots.admit(it))).toEqual([true, true, false]);
  slots.removeWaiting(half);
  expect(slots.admit(task('all', { bytes: 1_000_000 }))).toBe(true);
});

test('a task that lends its slot lets the next task start, and after `reclaim` nothing more starts until the limit is met again', () => {
  const { slots, begun, task } = setUp(1, 100, 1);
  const [a, b, c] = [task('a'), task('b'), task('c')];
  for (const it of [a, b, c]) slots.admit(it);
  slots.lend(a);
  expect(begun).toEqual(['a']);
  slots.startWaiting();
  expect([begun, slots.working]).toEqual([['a', 'b'], 2]);
  slots.reclaim(a);
  slots.release(b);
  expect([begun, slots.working]).toEqual([['a', 'b'], 1]);
  slots.release(a);
  expect(begun).toEqual(['a', 'b', 'c']);
  slots.release(c);
  expect(slots.working).toBe(0);
});

test('a parked task holds no slot, counts as waiting, and resumes before new tasks start', () => {
  const { slots, begun, task } = setUp(1, 3, 1);
  const [a, b, c, d] = [task('a'), task('b'), task('c'), task('d')];
  slots.admit(a);
  slots.park(a);
  expect([b, c, d, task('e')].map((it) => slots.admit(it))).toEqual([true, true, true, false]);
  expect([slots.working, slots.parked.size, slots.waiting.size]).toEqual([2, 1, 2]);
  slots.resume(a);
  expect(begun).toEqual(['a', 'b']);
  slots.release(b);
  expect([begun, slots.parked.size]).toEqual([['a', 'b', 'a again'], 0]);
  for (const it of [a, c, d]) slots.release(it);
  expect([begun.slice(3), slots.working]).toEqual([['c', 'd'], 0]);
});

test('a parked task that is abandoned leaks no slot, even if it was due to resume', () => {
  for (const [perShard, hasCome] of [
    [1, true],
    [2, true],
    [2, false],
  ] as const) {
    const { slots, begun, task } = setUp(1, 10, perShard);
    const [a, b, c] = [task('a'), task('b'), task('c')];
    slots.admit(a);
    slots.park(a);
    for (const it of [b, c]) slots.admit(it);
    if (hasCome) slots.resume(a);
    slots.unpark(a);
    slots.release(a);
    expect([begun, slots.parked.size, slots.working]).toEqual([['a', 'b'], 0, 1]);
    slots.release(b);
    slots.release(c);
    expect([begun, slots.working]).toEqual([['a', 'b', 'c'], 0]);
  }
});

test('a parked task gets the slot of one that finishes synchronously, before new tasks start', () => {
  const { slots, begun, task } = setUp(1, 10, 1);
  const [a, b] = [task('a'), task('b')];
  const [x, y] = [task('x', { shard: 2 }), task('y', { shard: 3 })];
  slots.admit(a);
  slots.lend(a);
  slots.admit(b);
  slots.park(b);
  for (const it of [x, task('now', { endsAtOnce: true }), y]) slots.admit(it);
  slots.reclaim(a);
  slots.release(a);
  slots.resume(b);
  expect(begun).toEqual(['a', 'b', 'x']);
  slots.release(x);
  expect(begun.slice(3)).toEqual(['now', 'b again']);
  slots.release(b);
  slots.release(y);
  expect([begun.slice(5), slots.working]).toEqual([['y'], 0]);
});
