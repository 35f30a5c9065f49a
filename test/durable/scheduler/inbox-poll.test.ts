/** The interval between polls of the inbox. */
import { expect, test } from 'vitest';
import { InboxPoll } from '../../../src/durable/scheduler/inbox-poll.ts';
import { TestClock } from '../../../src/testing/index.ts';

test.each([
  [1_000, 5_000, false],
  [12_000, 15_000, false],
  [12_000, 10, true],
])('after a poll of %i ms, the next waits %i ms (new shard: %s)', async (tookMs, restMs, isNew) => {
  const clock = new TestClock();
  const looks: number[] = [];
  const waitingKinds = async () => {
    looks.push(clock.now());
    if (looks.length === 1) await new Promise((end) => clock.setTimeout(() => end(null), tookMs));
    return [];
  };
  const store = {
    waitingKinds,
    waiting: () => expect.unreachable(),
    park: () => expect.unreachable(),
  };
  const poll = new InboxPoll({
    store,
    clock,
    wakingOf: () => undefined,
    shardsOf: () => [],
    found: () => {},
  });
  poll.soon();
  for (let steps = 0; looks.length < 2 && steps < 10; steps += 1) {
    clock.runNext();
    await new Promise((next) => setImmediate(next));
    if (isNew && looks.length === 1 && clock.now() > tookMs) poll.gained();
  }
  poll.stop();
  expect(looks).toEqual([10, 10 + tookMs + restMs]);
});

test('after an overflow, notified creations follow those that did not fit, and events do not', async () => {
  const clock = new TestClock();
  const woken: string[] = [];
  let isFull = true;
  const waking = {
    add: (key: string) => !isFull && woken.push(key) > 0,
    isAwake: () => false,
    hasRoom: () => true,
    room: async () => {},
  };
  const rows = [
    { shard: 1, key: 'later', id: 2, status: null, state: null },
    { shard: 2, key: 'dropped', id: 1, status: null, state: null },
  ];
  const store = {
    waitingKinds: async () => [{ kind: 'jobs', isParked: false }],
    waiting: async () => ({ keys: rows, next: null }),
    park: async () => 0,
  };
  const shardsOf = () => [1, 2];
  const poll = new InboxPoll({ store, clock, wakingOf: () => waking, shardsOf, found() {} });
  poll.notify('jobs', 'dropped', 'creation', waking);
  isFull = false;
  poll.notify('jobs', 'later', 'creation', waking);
  poll.notify('jobs', 'event', 'event', waking);
  clock.runNext();
  await new Promise((next) => setImmediate(next));
  poll.notify('jobs', 'last', 'creation', waking);
  poll.stop();
  expect(woken).toEqual(['event', 'dropped', 'later', 'last']);
});
