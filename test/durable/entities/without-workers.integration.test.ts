/** A process that knows a kind by its name and store, while no node serves the kind. */
import { expect, onTestFinished, test } from 'vitest';
import { serviceOf } from '../../../src/durable/entities.ts';
import {
  type AnyKind,
  defineKind,
  type EntityStore,
  entities,
  limits,
  memoryStore,
} from '../../../src/durable/index.ts';
import { StoreError } from '../../../src/errors/stores.ts';
import { limit, sequence } from '../../../src/machine.ts';
import { waitingWorkText } from '../../../src/operations/diagnosis/machine-wording.ts';
import { createSimulation } from '../../../src/testing/index.ts';
import { wrapped } from '../store/changes.ts';

/** n1 is the API process. The worker n2 has not started yet. */
async function apiAlone(storeOf = (own: EntityStore) => own) {
  const worker = { calls: 0, hangs: false };
  const run = () => {
    worker.calls += 1;
    return worker.hangs ? new Promise<void>(() => {}) : undefined;
  };
  const machine = sequence()
    .step('send', run, { limit: limit('smtp', { concurrency: 1 }) })
    .done();
  const kind = defineKind({ name: 'mails', machine, index: { team: () => 'a' } });
  const sim = createSimulation({
    seed: 1,
    nodes: 2,
    onStart: ({ name, cluster }) => void (name === 'n2' && entities(cluster, kind)),
  });
  onTestFinished(() => sim.dispose());
  sim.start('n1');
  await sim.advance(3_000);
  const { cluster } = sim.node('n1');
  const mails = entities<AnyKind>(cluster, { name: 'mails' }, { store: storeOf(sim.store) });
  const outcome = (call: Promise<unknown>) => sim.settle(call.catch((error) => error));
  const add = (...keys: string[]) =>
    sim.settle(Promise.all(keys.map((key) => mails.create(key, {}, { wait: false }))));
  const startWorker = () => {
    sim.start('n2');
    return sim.advance(15_000);
  };
  return { sim, cluster, mails, worker, outcome, add, startWorker };
}

test('jobs of a new kind are stored and counted, and run on its first worker', async () => {
  const { cluster, mails, worker, outcome, add, startWorker } = await apiAlone();
  await add('a', 'b', 'b');
  expect(await outcome(mails.count({ status: 'queued' }))).toBe(2);
  expect(await outcome(mails.count({ status: 'queued', keyPrefix: 'a' }))).toBe(0);
  expect(await outcome(serviceOf(cluster).unserved())).toMatchObject([
    { kind: 'mails', count: 0, queue: { creations: { waiting: 2 } } },
  ]);
  await startWorker();
  expect(worker.calls).toBe(2);
  expect(await outcome(mails.count({ status: 'queued' }))).toBe(0);
  expect(await outcome(mails.count({ in: 'done' }))).toBe(2);
  expect(await outcome(mails.count({ in: 'doen' }))).toMatchObject({
    name: 'InvalidEntityOptionError',
  });
  expect(await outcome(serviceOf(cluster).unserved())).toEqual([]);
});

test('`count` includes all waiting creations, even if they fill several pages of the inbox', async () => {
  const { mails, outcome, add } = await apiAlone();
  await add(...Array.from({ length: 5_001 }, (_, n) => `m${n}`));
  expect(await outcome(mails.count({ status: 'queued' }))).toBe(5_001);
});

test('a post to an unserved kind is refused if no store is given, and the error suggests `{ store }`', async () => {
  const { cluster, outcome } = await apiAlone();
  const post = entities(cluster, { name: 'mials' }).get('a').post({ type: 'cancel' });
  expect(await outcome(post)).toMatchObject({
    reason: 'not_served',
    hint: expect.stringContaining('{ store }'),
  });
});

test('the queue of a dead worker is counted, paused and resumed', async () => {
  const { sim, cluster, mails, worker, outcome, add, startWorker } = await apiAlone();
  worker.hangs = true;
  await add('a', 'b', 'c');
  await startWorker();
  sim.kill('n2');
  await sim.advance(15_000);
  await add('c', 'd');
  expect(await outcome(mails.count({ status: 'queued' }))).toBe(3);
  expect(await outcome(mails.count({ status: 'running' }))).toBe(1);
  expect((await sim.settle(serviceOf(cluster).unserved())).map(waitingWorkText)).toEqual([
    ' (2 queued, 1 interrupted, 1 new in the inbox)',
  ]);
  expect(await outcome(mails.count({ in: 'send' }))).toBe(3);
  expect(await outcome(mails.count(Object({ where: { team: 'a' } })))).toMatchObject({
    reason: 'not_served',
  });
  expect(await outcome(limits(cluster).pause('smpt'))).toMatchObject({
    name: 'InvalidEntityOptionError',
  });

  await sim.settle(limits(cluster).pause('smtp', { by: 'ada' }));
  worker.hangs = false;
  await startWorker();
  expect(worker.calls).toBe(1);
  expect(await outcome(limits(cluster).list())).toMatchObject([{ paused: { by: 'ada' } }]);
  sim.kill('n2');
  await sim.advance(15_000);
  await sim.settle(limits(cluster).resume('smtp'));
  await startWorker();
  expect(await outcome(mails.count({ status: 'done' }))).toBe(4);
});

test('the store that a worker announces takes precedence over the `store` option of another node, even after the worker has died', async () => {
  const { sim, mails, outcome, add, startWorker } = await apiAlone(() => memoryStore());
  await startWorker();
  await add('a');
  await sim.advance(3_000);
  expect(await outcome(mails.count())).toBe(1);
  sim.kill('n2');
  await sim.advance(15_000);
  expect(await outcome(mails.count())).toMatchObject({ reason: 'not_served' });
  expect(await outcome(mails.create('b', {}, { wait: false }))).toMatchObject({
    reason: 'not_served',
  });
});

test('a count retries a failing store until its timeout or its signal', async () => {
  const cause = new StoreError('memory', 'overloaded', 'undone');
  let isDown = true;
  const { sim, mails, outcome } = await apiAlone((own) =>
    wrapped(own, {
      open: (...call) => (isDown ? Promise.reject(cause) : own.open(...call)),
    }),
  );
  expect(await outcome(mails.count({}, { timeoutMs: 500 }))).toMatchObject({
    reason: 'timeout',
    cause,
  });
  const controller = new AbortController();
  const cancelled = mails.count({}, { signal: controller.signal });
  controller.abort();
  expect(await outcome(cancelled)).toMatchObject({ reason: 'cancelled' });
  const count = mails.count();
  await sim.advance(1_000);
  isDown = false;
  expect(await outcome(count)).toBe(0);
});

test('pausing a limit also reaches a store whose kinds no node serves, even if a kind in another store uses that limit', async () => {
  const { sim, cluster, worker, outcome, add, startWorker } = await apiAlone();
  await add('a');
  await startWorker();
  await outcome(sim.node('n2').cluster.stop());
  const job = sequence().step('send', () => {}, { limit: limit('smtp', { concurrency: 1 }) });
  const faxKind = defineKind({ name: 'faxes', machine: job.done() });
  await outcome(entities(cluster, faxKind, { store: memoryStore() }).started);
  expect(await outcome(limits(cluster).pause('smtp'))).toBeUndefined();
  await add('b');
  await startWorker();
  expect(worker.calls).toBe(1);
  await outcome(limits(cluster).resume('smtp'));
  await sim.advance(5_000);
  expect(worker.calls).toBe(2);
});
