/** Two real processes get a burst of jobs, whose steps together outlast a lease several times. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../support/free-port.ts';
import { Program } from '../../support/program.ts';

const WORKER = fileURLToPath(new URL('../../support/node-jobs.mjs', import.meta.url));
const JOBS = 500;

/** On a busy host, shards still move to the second worker when the burst begins. */
async function startWorker(folder: string, port: number, seed: number) {
  const program = new Program([WORKER, folder, String(port), `127.0.0.1:${seed}`]);
  onTestFinished(async () => {
    program.dispose();
    await program.exit();
  });
  const [, httpPort] = await program.until(/listening (\d+)\n/);
  return { program, url: `http://127.0.0.1:${httpPort}` };
}

test('during a burst of jobs that block for 50 ms, `/readyz` answers, no node is reported as down, and each step runs once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-bursts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [one, other] = [await freePort(), await freePort()];
  const workers = await Promise.all([
    startWorker(folder, one, other),
    startWorker(folder, other, one),
  ]);
  const [first] = workers;
  const output = () => workers.map(({ program }) => program.stdout).join('');
  const runs = () => output().match(/^ran \d+$/gm) ?? [];

  const created = fetch(`${first.url}/create/${JOBS}`).then((response) => response.text());
  // The wait of a probe is counted in steps, so that a busy host cannot lengthen it.
  const probe = async ({ program, url }: typeof first) => {
    const ownCount = () => program.stdout.split('\n').length;
    const waits = [];
    while (new Set(runs()).size < JOBS) {
      const before = ownCount();
      await (await fetch(`${url}/readyz`)).text();
      waits.push(ownCount() - before);
    }
    return waits;
  };
  const waits = await Promise.all(workers.map(probe));

  expect(await created).toBe('500 created');
  expect(Math.max(...waits.flat())).toBeLessThan(80);
  expect(runs()).toHaveLength(500);
  expect(output()).not.toContain('down');
  for (const { url } of workers)
    await expect.poll(async () => (await fetch(`${url}/readyz`)).status).toBe(200);
});
