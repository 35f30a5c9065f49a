import { expect, test } from 'vitest';
import { Delivery, type DeliveryHost } from '../../../src/durable/feed/delivery.ts';
import { StoreError } from '../../../src/durable/index.ts';
import {
  writeContext,
  writeEntry,
  writeFacts,
} from '../../../src/durable/record/transition-entry.ts';
import type { FeedTransaction } from '../../../src/durable/store/feed-session.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';

const facts = writeFacts({ event: { type: 'sell' }, emitted: [] }, 99);
const entry = { at: 0, by: null, version: 1, from: 'open', to: 'open', facts, context: null };

/** Delivers one transition for each letter of `keys`. */
function deliver(keys: string, take: FeedTransaction['take'], own: Partial<DeliveryHost>) {
  const transaction: FeedTransaction = {
    take,
    query: async () => ({ rows: [] }),
    putBack: async () => {},
    commit: async () => {},
    abandon: async () => {},
  };
  const host = {
    store: { beginFeed: async () => transaction },
    queue: 'tills/sales',
    clock: new TestClock(),
    limitMs: 1_000,
    isLocking: false,
    handle: () => {},
    isStopped: () => false,
    isExclusive: () => false,
    conflicted: () => {},
    parked: () => {},
    isSecret: () => false,
    failed: () => {},
    report: () => {},
  };
  const steps = [...keys].map((key, id) => ({ key, id, note: null }));
  return new Delivery({ ...host, ...own }, steps).run();
}

test('a failed transaction ends the delivery, so no transition overtakes an earlier one', async () => {
  const failing = new Set([1]);
  const take: FeedTransaction['take'] = async ({ id }) => {
    if (failing.delete(id)) throw new StoreError('memory', 'connection_lost', 'undone');
    return writeEntry({ ...entry, seq: id });
  };
  const handled: string[] = [];
  await deliver('abb', take, { handle: ({ key, seq }) => handled.push(`${key} ${seq}`) });
  expect(handled).toEqual(['a 0']);
});

test('a batch for a feed handler ends once it contains 8 MiB', async () => {
  const context = writeContext(new Uint8Array(3 * 2 ** 20));
  const batches: number[][] = [];
  await deliver('aaaab', async ({ id }) => writeEntry({ ...entry, context, seq: id }), {
    batch: { size: 10, handle: (entries) => batches.push(entries.map(({ seq }) => seq)) },
  });
  expect(batches).toEqual([
    [0, 1, 2],
    [3, 4],
  ]);
});
