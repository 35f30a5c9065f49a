import { expect, test } from 'vitest';
import { Delivery } from '../../../src/durable/feed/delivery.ts';
import { StoreError } from '../../../src/durable/index.ts';
import { writeEntry, writeFacts } from '../../../src/durable/record/transition-entry.ts';
import type { FeedTransaction } from '../../../src/durable/store/feed-session.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

test('a failed transaction ends the delivery, so no transition overtakes an earlier one', async () => {
  const steps = ['a', 'b', 'b'].map((key, id) => ({ key, id, note: null }));
  const facts = writeFacts({ event: { type: 'sell' }, emitted: [] }, 99);
  const entry = { at: 0, by: null, version: 1, from: 'open', to: 'open', facts, context: null };
  const failing = new Set([1]);
  const transaction: FeedTransaction = {
    take: async ({ id }) => {
      if (failing.delete(id)) throw new StoreError('memory', 'connection_lost', 'undone');
      return writeEntry({ ...entry, seq: id });
    },
    query: async () => ({ rows: [] }),
    putBack: async () => {},
    commit: async () => {},
    abandon: async () => {},
  };
  const handled: string[] = [];
  const host = {
    store: { beginFeed: async () => transaction },
    queue: 'tills/sales',
    clock: new TestClock(),
    limitMs: 1_000,
    isLocking: false,
    handle: ({ key, seq }: { key: string; seq: number }) => handled.push(`${key} ${seq}`),
    isStopped: () => false,
    isExclusive: () => false,
    conflicted: () => {},
    parked: () => {},
    report: () => {},
  };
  await new Delivery(host, steps).run();
  expect(handled).toEqual(['a 0']);
});
