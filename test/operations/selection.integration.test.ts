import { expect, onTestFinished, test, vi } from 'vitest';
import { defineKind, entities } from '../../src/durable/index.ts';
import { MemorySession } from '../../src/durable/store/memory/memory-session.ts';
import { limit, sequence } from '../../src/machine.ts';
import { Bulk } from '../../src/operations/bulk.ts';
import { handleOf } from '../../src/operations/handles.ts';
import { statusCheck } from '../../src/operations/selection.ts';
import { openBank } from '../console/views/bank.ts';

const machine = sequence<{ text: string }>()
  .step('print', () => new Promise<void>(() => {}), { limit: limit('printer', { concurrency: 1 }) })
  .done();

test('a bulk action rechecks the status of each batch of jobs just before it acts, without a store search, even for large jobs', async () => {
  const { sim, cluster } = await openBank(2);
  const jobs = entities(sim.node('n2').cluster, defineKind({ name: 'jobs', machine }));
  const keys = Array.from({ length: 40 }, (_, n) => `j${n}`);
  for (const key of keys) await sim.settle(jobs.create(key, { text: 'x'.repeat(50_000) }));
  const find = vi.spyOn(MemorySession.prototype, 'find');
  onTestFinished(() => find.mockRestore());
  const spared = new Set(keys);
  async function* pages() {
    yield { rows: keys.map((key) => ({ key })) };
  }
  const act = async (key: string) => {
    if (key === 'j1') await jobs.forget('j39');
    return spared.delete(key);
  };
  const stillMatches = statusCheck(handleOf(cluster, 'jobs'), 'queued', {});
  const bulk = new Bulk(new Set(keys.map((key) => `jobs/${key}`)), (text) => text);
  await sim.settle(bulk.run({ kind: 'jobs', pages: pages(), stillMatches, act }));
  expect([...spared]).toEqual(['j0', 'j39']);
  expect(find).not.toHaveBeenCalled();
});

test.for([['a'], [[7]], [Array(101).fill('a')]])(
  'listing entities by key refuses anything but a list of up to 100 strings (case %#)',
  async ([keys]) => {
    const { sim, cluster } = await openBank();
    const filter = { limit: 1, internal: { keys } };
    await expect(sim.settle(handleOf(cluster, 'jobs').list(filter, {}))).rejects.toThrow(
      'keys must be a list of up to 100 keys',
    );
  },
);
