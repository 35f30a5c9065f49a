import { setImmediate as nextTick } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { type Cause, WakeQueue } from '../../../src/durable/scheduler/wake-queue.ts';

/** The entities whose keys begin with `active` exist. The reads of `broken` fail. */
function queueOf() {
  const reads: string[] = [];
  const isActive = async (key: string) => {
    reads.push(key);
    if (key === 'broken') throw new Error('the store is unavailable');
    return key.startsWith('active');
  };
  const queue = new WakeQueue({ isActive, grown: () => {} });
  const fill = (prefix: string, length: number, cause: Cause) =>
    Array.from({ length }, (_, n) => queue.add(`${prefix}${n}`, cause));
  const take = (length: number) => Array.from({ length }, () => queue.take().key);
  return { queue, reads, fill, take };
}

test('the oldest key that is not a creation, the oldest due key and the oldest key take turns', async () => {
  const { fill, take } = queueOf();
  fill('job', 60, 'creation');
  fill('active', 3, 'event');
  await nextTick();
  fill('due', 2, 'due');
  expect(take(9).join(' ')).toBe('active0 due0 job0 active1 due1 job1 active2 job2 job3');
});

test('events that were queued before the creations stay ahead of later events', async () => {
  const { fill, take } = queueOf();
  fill('activeEarly', 2, 'event');
  fill('job', 60, 'creation');
  fill('activeLate', 1, 'event');
  await nextTick();
  expect(take(4)).toEqual(['activeEarly0', 'activeEarly1', 'job0', 'activeLate0']);
});

test.each(['missing', 'broken'])('an event for the entity "%s" keeps its position', async (key) => {
  const { queue, fill, take } = queueOf();
  fill('job', 60, 'creation');
  queue.add(key, 'event');
  queue.add('active', 'event');
  await nextTick();
  const keys = take(62);
  expect([keys.indexOf('active'), keys.indexOf(key)]).toEqual([0, 61]);
});

test('a due key with a waiting creation passes only if its entity is active', async () => {
  const { queue, fill, take } = queueOf();
  fill('job', 60, 'creation');
  for (const cause of ['creation', 'due'] as const) {
    for (const key of ['expired', 'active']) queue.add(key, cause);
  }
  await nextTick();
  const keys = take(62);
  expect([keys.indexOf('active'), keys.indexOf('expired')]).toEqual([0, 61]);
});

test('no entity is read while at most 50 creations wait', async () => {
  const { queue, reads, fill } = queueOf();
  fill('job', 50, 'creation');
  fill('active', 200, 'event');
  // A poll of the inbox finds the queued keys again.
  fill('active', 200, 'creation');
  await nextTick();
  expect(reads).toEqual([]);
  queue.add('job50', 'creation');
  expect(reads).toHaveLength(50);
  await nextTick();
  expect(reads).toHaveLength(200);
});

test('a key that is taken while its entity is read does not return', async () => {
  const { queue, fill, take } = queueOf();
  queue.add('active', 'event');
  fill('job', 60, 'creation');
  expect(take(1)).toEqual(['active']);
  await nextTick();
  expect(queue.has('active')).toBe(false);
});

test('a queue that is full of creations still accepts due keys and the events of active entities', async () => {
  const { queue, fill } = queueOf();
  expect(fill('job', 20_001, 'creation').indexOf(false)).toBe(20_000);
  queue.add('missing', 'event');
  queue.add('active', 'event');
  await nextTick();
  expect(queue.add('due', 'due')).toBe(true);
  expect([queue.take(), queue.take(), queue.has('missing')]).toEqual([
    { key: 'active', hasRows: true },
    { key: 'due', hasRows: false },
    false,
  ]);
});

test('the queue holds at most 20,000 keys of each cause', async () => {
  const { queue, reads, fill } = queueOf();
  fill('due', 20_001, 'due');
  fill('job', 20_001, 'creation');
  fill('active', 20_001, 'event');
  await nextTick();
  expect(reads).toHaveLength(20_000);
  fill('activeLate', 1, 'event');
  await nextTick();
  expect([queue.size, queue.sizeOf('due')]).toEqual([60_000, 20_000]);
});

test('offered creations alternate with the oldest ones, and each is taken once', () => {
  const { queue, fill, take } = queueOf();
  fill('job', 4, 'creation');
  for (const key of ['job3', 'unqueued0', 'unqueued1', 'unqueued2', 'unqueued3']) queue.offer(key);
  expect(take(7).join(' ')).toBe('job3 job0 unqueued0 job1 unqueued1 job2 unqueued2');
  expect([queue.take(), queue.size]).toEqual([{ key: 'unqueued3', hasRows: true }, 0]);
});
