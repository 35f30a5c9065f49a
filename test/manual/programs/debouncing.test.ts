import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { everyBlockOf, filesOf } from '../../../harness/manual/blocks.ts';
import { runFiles } from '../pages/run-program.ts';

describe('the guide to debouncing', () => {
  test('the producer posts without a worker, which later runs only the last input', async () => {
    const cwd = mkdtempSync(join(tmpdir(), 'chartmesh-debouncing-'));
    onTestFinished(() => rmSync(cwd, { recursive: true }));
    const files = filesOf(everyBlockOf('docs/entities/debouncing.md', 'ts'));
    const producer = runFiles(files, 'producer.ts', { cwd });
    expect(await producer.exit(), producer.log).toBe(0);
    const worker = runFiles(files, 'worker.ts', { cwd });
    await expect.poll(() => worker.stdout).toBe('home, revision 3\n');
  });
});
