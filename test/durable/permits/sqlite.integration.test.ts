/** `limit()` on a real node with a SQLite file. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { setup } from 'xstate';
import { defineKind, entities, sqliteStore } from '../../../src/durable/index.ts';
import { limit, step } from '../../../src/machine.ts';
import { LocalNode } from '../../support/local-node.ts';

test('a backlog runs oldest first after a restart', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-limit-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const calls: string[] = [];
  const serve = async (run: (key: string, signal: AbortSignal) => Promise<unknown>) => {
    const call = step<unknown, string>(({ input, signal }) => run(input, signal), {
      limit: limit('mail', { concurrency: 1 }),
    });
    const machine = setup({ types: { input: { key: '' } }, actors: { call } }).createMachine({
      context: ({ input }) => input,
      invoke: { src: 'call', input: ({ context }) => context.key },
    });
    const store = sqliteStore(join(folder, 'jobs.db'));
    const { cluster } = await LocalNode.start({ nodeName: 'a', store });
    const kind = defineKind({ name: 'jobs', machine, idleMs: 1, handOverMs: 1_000 });
    return { cluster, jobs: entities(cluster, kind) };
  };
  const first = await serve(
    (_, signal) => new Promise((_, reject) => signal.addEventListener('abort', reject)),
  );
  for (const key of ['a', 'b', 'c', 'd']) await first.jobs.create(key, { key });
  await first.cluster.stop();

  const second = await serve(async (key) => calls.push(key));
  await expect.poll(() => calls).toEqual(['a', 'b', 'c', 'd']);
  await second.cluster.stop();
});
