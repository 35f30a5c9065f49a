/** Plausible but wrong ways to own shards. Each bug is injected, and has to be detected. */
import { describe, expect, it, test, vi } from 'vitest';
import { OWNERSHIP_TIMING } from '../../../src/durable/ownership/timing.ts';
import type { LeaseId } from '../../../src/durable/store/entity-store.ts';
import { MemoryTables } from '../../../src/durable/store/memory/memory-tables.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import {
  alone,
  aloneAfterLateReply,
  aloneInThePast,
  disturbed,
  jumpingDate,
  LATE_WRITE_MS,
  outage,
  overtaken,
  paused,
  takenOver,
} from './scenarios.ts';
import './mistakes.fixtures.ts';

describe('a former owner gives no stale answer, and a planted bug that would is detected,', () => {
  it.each([
    ['alone', alone, 'answers reads from memory'],
    ['alone, with a date in the past', aloneInThePast, 'answers reads under a lease by the date'],
    [
      'alone after a late reply',
      aloneAfterLateReply,
      'answers reads under a lease from the reply on',
    ],
    ['paused', paused, 'answers reads under a lease that a pause prolongs'],
  ] as const)('when the owner is %s', async (_, parting, mistake) => {
    expect(await takenOver(parting, {})).toBeNull();
    expect(await takenOver(parting, { mistake })).toBe('an answer from old state');
  });
});

test("a new owner's answers include a write of the old owner that commits after the takeover", async () => {
  const clock = new TestClock();
  judgeOwnersEarly(clock);
  expect(await overtaken({ clock })).toBeNull();
  const mistake = 'answers reads when the store confirms the owner, whatever the tag';
  expect(await overtaken({ clock, mistake })).toBe('an answer from old state');
});

describe('the lease of a live node is not ended, and a planted bug that would end it is detected,', () => {
  const WRONG = 'a life was ended that goes on';

  it('after an outage of the store', async () => {
    expect(await disturbed(outage, {})).toBeNull();
    const timing = { gapMs: Number.POSITIVE_INFINITY };
    expect(await disturbed(outage, { timing })).toBe(WRONG);
  });

  it('when the wall clock jumps', async () => {
    expect(await disturbed(jumpingDate, {})).toBeNull();
    const clock = new TestClock();
    endLivesByDate(clock);
    expect(await disturbed(jumpingDate, { clock })).toBe(WRONG);
  });
});

/** The store itself ends leases whose last renewal is too old by its wall clock. */
function endLivesByDate(clock: TestClock): void {
  const { renew } = MemoryTables.prototype;
  const renewedAt = new Map<LeaseId, number>();
  vi.spyOn(MemoryTables.prototype, 'renew').mockImplementation(function (this: MemoryTables, life) {
    const now = clock.wallNow();
    for (const [other, at] of renewedAt) {
      if (other !== life && now - at > OWNERSHIP_TIMING.leaseMs) this.end(other, null);
    }
    renewedAt.set(life, now);
    return renew.call(this, life);
  });
}

/**
 * Makes the store behave like PostgreSQL, where a write reads the shard's owner without a lock when
 * it begins, and may then wait for the row of its record.
 */
function judgeOwnersEarly(clock: TestClock): void {
  const former = new Map<string, { readonly life: LeaseId | null; readonly untilMs: number }>();
  const idOf = ({ kind, shard }: { kind: string; shard: number }) => `${shard} ${kind}`;
  const ownerIn = (tables: MemoryTables, id: string) =>
    tables.shards().find((row) => idOf(row) === id)?.life ?? null;
  for (const name of ['claim', 'give'] as const) {
    const hand = MemoryTables.prototype[name];
    vi.spyOn(MemoryTables.prototype, name).mockImplementation(function (
      this: MemoryTables,
      to,
      shards,
    ) {
      const owners = new Map(shards.map((each) => [idOf(each), ownerIn(this, idOf(each))]));
      const handed = hand.call(this, to, shards);
      for (const id of handed.map(idOf)) {
        former.set(id, { life: owners.get(id) ?? null, untilMs: clock.now() });
      }
      return handed;
    });
  }
  const { write } = MemoryTables.prototype;
  vi.spyOn(MemoryTables.prototype, 'write').mockImplementation(function (
    this: MemoryTables,
    request,
  ) {
    const { life = null, untilMs = 0 } = former.get(idOf(request)) ?? {};
    const hasBegunBefore = life === request.life && clock.now() - LATE_WRITE_MS <= untilMs;
    const owner = hasBegunBefore ? ownerIn(this, idOf(request)) : null;
    return write.call(this, owner === null ? request : { ...request, life: owner });
  });
}
