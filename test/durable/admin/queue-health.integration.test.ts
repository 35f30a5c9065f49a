import { expect, onTestFinished, test } from 'vitest';
import { KindHealth } from '../../../src/durable/admin/kind-health.ts';
import { queueTrouble, scanBacklogs } from '../../../src/durable/admin/queue-health.ts';
import { memoryStore, queue, sqliteStore } from '../../../src/durable/index.ts';
import type { EntityStore } from '../../../src/durable/store/entity-store.ts';
import { systemClock } from '../../../src/system/clock.ts';
import { TestClock } from '../../../src/testing/clock/clock.ts';
import { LocalNode } from '../../support/local-node.ts';
import { newFile } from '../../support/sqlite.ts';
import { until } from '../../support/until.ts';
import { openWebhooks } from '../../support/webhook-queue.ts';

const HOUR_MS = 3_600_000;

async function sessionOf(store: EntityStore) {
  const session = await store.open('default', systemClock);
  onTestFinished(() => session.close());
  return session;
}

/** The number of late keys in five minutes, if nothing happens until then. */
async function lateIn(store: EntityStore, isQueue = true) {
  const clock = Object.assign(new TestClock(), { wallNow: () => Date.now() + 300_000 });
  const kind = { name: 'webhooks.queue', version: 1, feeds: [], queue: isQueue };
  return (await new KindHealth(kind, await sessionOf(store), clock).get()).late;
}

async function producerOf(store: EntityStore, clusterName = 'default') {
  const { cluster } = await LocalNode.start({ nodeName: 'web', store, clusterName });
  return queue(cluster, { name: 'webhooks' }, { store });
}

test('the old items of a running, throttled, waiting or paused key are not late', async () => {
  const store = memoryStore();
  const { hooks, add, reaches } = await openWebhooks(store, { retries: 1 });
  await hooks.pause('paused');
  await hooks.configure('throttled', { keyRate: { count: 1, perMs: HOUR_MS } });
  await Promise.all([
    add('paused', 2),
    add('throttled', 3),
    add('running', 2, { hangs: true }),
    add('waiting', 2, { fails: 'status 429', retryAfterMs: HOUR_MS }),
  ]);
  for (const state of ['throttled', 'running', 'waiting']) await reaches(state, state);
  expect([await lateIn(store), await lateIn(store, false)]).toEqual([0, 4]);
});

test('the old items of a key that waits for its first permit are not late, and `show` names the limit', async () => {
  const store = memoryStore();
  const { add, reaches, receiver, cli } = await openWebhooks(store, { concurrency: 1 });
  await add('first', 1, { hangs: true });
  await until(() => receiver.hanging === 1);
  await add('second', 1);
  await reaches('second', 'running');
  expect(await lateIn(store)).toBe(0);
  expect((await cli('show', 'webhooks/second')).stdout).toMatch(/^held: .*outbound/m);
});

test('old items are late if their key is idle or not stored, since no worker has taken it up', async () => {
  const store = memoryStore();
  const { cluster, hooks, block } = await openWebhooks(store);
  await hooks.configure('idle', { perKey: 2 });
  await block('blocked', 2);
  await cluster.stop();
  const producer = await producerOf(store);
  for (const key of ['idle', 'new']) await producer.add({ n: 0 }, { key });
  expect(await lateIn(store)).toBe(2);
});

test('an item for a misspelt cluster is late beside the younger backlog of a paused key', async () => {
  const store = sqliteStore(newFile());
  const { hooks, add } = await openWebhooks(store);
  await (await producerOf(store, 'defualt')).add({ n: 0 }, { key: 'stray' });
  const strayAt = Date.now();
  await until(() => Date.now() > strayAt + 10);
  await hooks.pause('paused');
  await add('paused', 1);
  const bounds = { maxRows: 100, maxMessages: 100, maxGroups: 1, dueBefore: 0 };
  const query = { ...bounds, kind: 'webhooks.queue', sentBefore: Date.now() + HOUR_MS };
  expect(await queueTrouble(await sessionOf(store), query, 1)).toMatchObject({ late: 1 });
});

test.each([
  [10_000, true],
  [10_001, false],
])(
  'a scan of %i keys reads 10,000, and reports that it is complete: %s',
  async (count, isComplete) => {
    const keys = Array.from({ length: count }, (_, at) => `k${100_000 + at}`);
    const all = keys.map((key) => ({ key, count: 1, oldestAt: 0, newestId: 1 }));
    const scan = await scanBacklogs(async (from, limit) =>
      all.filter(({ key }) => key >= from).slice(0, limit),
    );
    expect([scan.backlogs.length, scan.isComplete]).toEqual([10_000, isComplete]);
  },
);
