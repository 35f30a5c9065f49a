/** The calls of a queue on a real thread. The simulated store does not let keys share a read. */
import { expect, onTestFinished, test } from 'vitest';
import { defineQueue, queue, sqliteStore } from '../../src/durable/index.ts';
import { LocalNode } from '../support/local-node.ts';
import { newFile } from '../support/sqlite.ts';
import { range } from './blocking.ts';

const block = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

test('100 keys that have read their next items together call them in time slices', async () => {
  const store = sqliteStore(newFile());
  const { cluster } = await LocalNode.start({ store, logger: false });
  const calls = { all: 0, sincePoll: 0, mostSincePoll: 0 };
  const timer = setInterval(() => Object.assign(calls, { sincePoll: 0 }), 1);
  onTestFinished(() => clearInterval(timer));
  // A key wakes with 16 items, so it needs a read for the last one.
  const run = ({ input }: { input: number }) => {
    if (input < 16) return;
    block(20);
    calls.all += 1;
    calls.sincePoll += 1;
    calls.mostSincePoll = Math.max(calls.mostSincePoll, calls.sincePoll);
  };
  const items = queue(cluster, defineQueue({ name: 'hooks', run }));
  await items.started;
  await Promise.all(
    range(1_700).map((at) => items.add(at % 17, { key: `k${Math.floor(at / 17)}` })),
  );
  await expect.poll(() => calls.all).toBe(100);
  // A first slice of 250 ms, one of at most 500 ms, and a reserve. Without slices, it is 100.
  expect(calls.mostSincePoll).toBeLessThanOrEqual(65);
});
