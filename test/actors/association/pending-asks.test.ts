import { expect, test } from 'vitest';
import {
  type PendingAsk,
  PendingAsks,
  Rounds,
} from '../../../src/actors/association/pending-asks.ts';

const pending = (target: number): PendingAsk => ({
  ...{ deadline: 1_000, target, resolve: () => {}, reject: () => {}, detach: null },
});

test('a late reply matches no pending ask, even if a newer ask has reused the slot of its ask', () => {
  const asks = new PendingAsks(new Rounds());
  const first = asks.add(pending(1));
  expect(asks.take(first)?.target).toBe(1);
  const second = asks.add(pending(2));
  expect(asks.take(first)).toBe(undefined);
  expect(asks.take(second)?.target).toBe(2);
  expect(asks.size).toBe(0);
});

// A peer that has not noticed the lost connection may reply to an ask of the previous association
// over the new one.
test('after a reconnection, a reply to an ask from the previous association with the peer matches no new ask', () => {
  const rounds = new Rounds();
  const [former, next] = [new PendingAsks(rounds), new PendingAsks(rounds)];
  const old = former.add(pending(1));
  const present = next.add(pending(2));
  expect(next.take(old)).toBe(undefined);
  expect(next.take(present)?.target).toBe(2);
});

test('with 65,536 asks pending, each one is found by its own number', () => {
  const pendingAsks = new PendingAsks(new Rounds());
  const asks = Array.from({ length: 65_536 }, (_, target) => pendingAsks.add(pending(target)));
  expect(pendingAsks.all()).toHaveLength(65_536);
  expect(asks.filter((ask, target) => pendingAsks.take(ask)?.target !== target)).toEqual([]);
  expect(pendingAsks.size).toBe(0);
});

test('`due` returns the pending asks that have expired, and the earliest deadline of the others', () => {
  const asks = new PendingAsks(new Rounds());
  const numbers = [300, 100, 400, 200, 500].map((deadline) =>
    asks.add({ ...pending(1), deadline }),
  );
  asks.take(numbers[0] ?? 0);
  expect(asks.due(200)).toEqual({ asks: [numbers[1], numbers[3]], earliest: 400 });
  expect(asks.due(50)).toEqual({ asks: [], earliest: 100 });
});

test('ask numbers wrap around after 2,147,483,647 rounds, and none of them is 0', () => {
  const asks = new PendingAsks(new Rounds(2_147_483_646));
  const numbers = [1, 2].map((target) => {
    const ask = asks.add(pending(target));
    asks.take(ask);
    return ask;
  });
  expect(numbers).toEqual([2_147_483_647 * 131_072, 131_072]);
});
