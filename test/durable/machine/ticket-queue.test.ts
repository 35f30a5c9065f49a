import { expect, test } from 'vitest';
import { type Queued, TicketQueue } from '../../../src/durable/machine/ticket-queue.ts';

function queueOf(...lanes: (readonly [group: string, priority: number, times: number[]])[]) {
  const queue = new TicketQueue<Queued>();
  for (const [group, priority, times] of lanes) {
    for (const queuedAt of times) queue.add({ group, priority, queuedAt, arrival: 0, index: -1 });
  }
  return queue;
}

test('`TicketQueue.head` lists the highest priority first, and then the oldest items of each group', () => {
  const queue = queueOf(['a', 0, [5]], ['b', 0, [7, 3, 9, 1, 8, 2, 6, 4]], ['c', 2, [9]]);
  const head = (count: number) =>
    queue
      .head(count)
      .map((each) => each.group + each.queuedAt)
      .join(' ');
  expect(head(1)).toBe('c9');
  expect(head(6)).toBe('c9 a5 b1 b2 b3 b4');
  expect(head(64)).toBe('c9 a5 b1 b2 b3 b4 b6 b7 b8 b9');
});

test('`TicketQueue.countAhead` counts higher priorities, but not the whole backlog of another group', () => {
  const queue = queueOf(['big', 0, [1, 2, 3, 4, 5]], ['urgent', 5, [6, 7]]);
  const ahead = (group: string, priority: number) =>
    queue.countAhead({ group, priority, queuedAt: 8 });
  expect([ahead('big', 0), ahead('small', 0), ahead('big', 1), ahead('big', 9)]).toEqual([
    7, 3, 2, 0,
  ]);
  queue.take('urgent');
  expect(ahead('big', 0)).toBe(6);
});
