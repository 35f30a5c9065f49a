import { expect, test, vi } from 'vitest';
import { GroupTable } from '../../src/actors/names/registry.ts';
import type { Ref } from '../../src/actors/refs/ref.ts';
import { ReplicaHealth } from '../../src/services/replica-health.ts';
import { TestClock } from '../../src/testing/clock/clock.ts';

test('while no replica is skipped, only the first of ten calls checks all replicas', () => {
  const [groups, clock] = [new GroupTable(() => 0), new TestClock()];
  const members = Array.from({ length: 200 }, (_, number) => ({ number }) as Ref);
  const iterate = vi.fn(() => members.values());
  members[Symbol.iterator] = iterate;
  for (let call = 0; call < 10; call += 1) {
    expect(new ReplicaHealth(groups, clock, 'users', 'get').skippedOf(members)).toEqual([]);
  }
  expect(iterate).toHaveBeenCalledTimes(1);
});
