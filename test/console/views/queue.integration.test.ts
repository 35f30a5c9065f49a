/** The console's views of a queue, with and without a worker. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Batch } from '../../../src/console/protocol/actions.ts';
import type { MachineView, Overview } from '../../../src/console/protocol/views.ts';
import { type AnyKind, defineKind, entities, memoryStore } from '../../../src/durable/index.ts';
import { MemorySession } from '../../../src/durable/store/memory/memory-session.ts';
import { createGuest } from '../../../src/index.ts';
import { sequence } from '../../../src/machine.ts';
import { LocalNode } from '../../support/local-node.ts';
import { consoleOf } from '../client.ts';
import { openPhotoQueue } from '../photo-queue.ts';

const place = { machine: 'entity:photos' };
const one = { count: 1, isCapped: false };

async function started() {
  const store = memoryStore();
  const { cluster } = await LocalNode.start({ store, nodeName: 'worker' });
  return { store, cluster, photos: await openPhotoQueue(cluster) };
}

test("the page of a job kind shows counts by status, the last hour's outcomes, and each job's progress or error", async () => {
  const { cluster } = await started();
  const read = () => consoleOf(cluster).view<MachineView>('machine', place);
  await expect.poll(async () => JSON.stringify(await read())).toContain('percent');
  const view = await read();
  expect(view.queue).toMatchObject({ queued: one, running: one, delayed: one });
  expect(view.page).toMatchObject({
    rows: [
      { activity: 'delayed', step: { attempt: 1, lastError: expect.stringContaining('503 for') } },
      { key: 'done' },
      { failure: expect.stringContaining('resize: <b>bad header</b> in') },
      { activity: 'queued' },
      { activity: 'running', step: { progress: expect.stringContaining('"percent":40') } },
    ],
  });
  const failed = await consoleOf(cluster).view('instance', { ...place, key: 'failed' });
  expect(JSON.stringify([view, failed])).not.toContain('tok-12345678');
  const sums = view.lastHour?.states.map(({ state, counts }) => [state, ...counts.filter(Boolean)]);
  expect(sums).toEqual([
    ['done', 1],
    ['failed', 1],
  ]);
  expect(view.lastHour?.unknown?.cause).toBe('retention');
});

test('deleting the queued jobs leaves the others', async () => {
  const { cluster, photos } = await started();
  const [{ api }, queued] = [consoleOf(cluster), { ...place, status: 'queued' }];
  expect((await api<Batch>('keys', queued)).keys).toEqual(['queued']);
  const body = { after: null, keys: ['queued', 'running'] };
  expect(await api('forget-many', queued, { body })).toMatchObject({ done: 1, unmatched: 1 });
  expect(await photos.count({ status: 'running' })).toBe(1);
});

test.for(['node', 'guest'])(
  'a console on a %s counts the waiting jobs of a kind that no node serves',
  async (role) => {
    const { cluster: worker, store } = await started();
    await worker.stop();
    const cluster =
      role === 'node'
        ? (await LocalNode.start({ store, nodeName: 'api' })).cluster
        : await createGuest({ store });
    onTestFinished(() => cluster.stop());
    await entities<AnyKind>(cluster, { name: 'photos' }, { store }).create(
      'new',
      {},
      { wait: false },
    );
    const { view } = consoleOf(cluster);
    const unserved = { ...place, queue: { inbox: one, delayed: one } };
    expect(await view('overview')).toMatchObject({
      problems: [
        { title: expect.stringContaining('photos: 5 in the store, and no node serves them') },
      ],
      unserved: [unserved],
    });
    expect(await view('machine', place)).toMatchObject({ unserved });
    for (const route of ['limits', 'feeds', 'dead-letters'])
      expect(await view(route)).toMatchObject({ failures: ['no node serves the stored kinds'] });
    const stranger = { id: 'bob', may: [], kinds: ['orders'] };
    expect(await view('overview', {}, stranger)).toEqual({ problems: [], machines: [] });
  },
);

test('a console on a node that serves no kind still reports a failing store as a problem', async () => {
  const { cluster } = await LocalNode.start({ store: memoryStore(), nodeName: 'api' });
  const problems = async () => (await consoleOf(cluster).view<Overview>('overview')).problems;
  expect(await problems()).toEqual([]);
  const read = vi
    .spyOn(MemorySession.prototype, 'waitingKinds')
    .mockRejectedValue(new Error('down'));
  onTestFinished(() => read.mockRestore());
  expect(await problems()).toMatchObject([{ kind: 'store' }]);
});

test('a slow search for unserved kinds is reported as a store problem only until it has finished', async () => {
  const { cluster, photos } = await started();
  await photos.stop();
  let answer = (_: never[]) => {};
  const late = new Promise<never[]>((resolve) => (answer = resolve));
  const read = vi.spyOn(MemorySession.prototype, 'waitingKinds').mockReturnValue(late);
  onTestFinished(() => read.mockRestore());
  const { view } = consoleOf(cluster);
  const kinds = async () => (await view<Overview>('overview')).problems.map(({ kind }) => kind);
  expect(await kinds()).toEqual(['store']);
  read.mockReturnValue(new Promise(() => {}));
  answer([]);
  await expect.poll(kinds).toEqual(['unserved']);
});

test('the page of a halted entity shows that a new creation with the same key is waiting', async () => {
  const { cluster } = await LocalNode.start({ store: memoryStore(), nodeName: 'worker' });
  const job = sequence().step('run', () => JSON.parse('{'), { retries: 0 });
  const photos = entities(cluster, defineKind({ name: 'photos', machine: job.done() }));
  await expect((await photos.create('p')).result()).rejects.toThrow('halted');
  const read = () => consoleOf(cluster).view('instance', { ...place, key: 'p' });
  expect(await read()).not.toHaveProperty('hasWaitingCreation');
  await photos.create('p', undefined, { wait: false, ifExists: 'replaceFinished' });
  expect(await read()).toHaveProperty('hasWaitingCreation', true);
});
