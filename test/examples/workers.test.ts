/** examples/workers as its guide starts it, with real processes. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../campaigns/support/child-process.mjs';
import type { Live, Overview } from '../../src/console/protocol/views.ts';
import { ROOT } from '../package/packed.ts';
import { blockOf, everyBlockOf } from '../readme/blocks.ts';
import { callProgram } from '../support/call-program.ts';
import { freePort } from '../support/free-port.ts';
import { describeSqlite } from '../support/sqlite.ts';

const PATIENT = { timeout: 120_000, interval: 250 };
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

test('the guide shows the files of the example', () => {
  for (const block of everyBlockOf('docs/entities/workers.md', 'ts')) {
    const [line = ''] = block.split('\n');
    expect(block).toBe(`${line}\n${read(`examples/workers/${line.slice(3)}`)}`);
  }
});

async function started() {
  const [port, folder] = [await freePort(), mkdtempSync(join(tmpdir(), 'workers-'))];
  const [, script = ''] =
    /npm run (\w+)/.exec(blockOf('docs/entities/workers.md', 'npm install')) ?? [];
  const main = JSON.parse(read('package.json')).scripts[script].replace('tsx ', '');
  const file = join(folder, 'workers.db');
  const env = { ...process.env, PORT: `${port}`, DATABASE: file };
  const options = { cwd: ROOT, env, stdio: 'pipe' } as const;
  const child = spawn(process.execPath, ['--import', 'tsx', main], options);
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await closed;
    rmSync(folder, { recursive: true });
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', (text) => (output += text));
  const printed = (text: string) => expect.poll(() => output, PATIENT).toContain(text);
  await printed('type import');
  const overview = async () => {
    const response = await fetch(`http://127.0.0.1:${port}/ops/api/overview`);
    return ((await response.json()) as Live<Overview>).view;
  };
  return { file, printed, overview, type: (line: string) => child.stdin?.write(`${line}\n`) };
}

describeSqlite('the example', () => {
  test('counts its jobs while all workers stop and return', { timeout: 480_000 }, async () => {
    const { file, printed, overview, type } = await started();
    const states = async () =>
      (await overview())?.machines
        .filter(({ machine }) => machine !== 'entity:cleanups')
        .flatMap((kind) =>
          kind.states.flatMap(({ path, count }) => (count ? `${count} ${path}` : [])),
        )
        .sort();
    await printed('album1: 202 {"queued":200}');
    await expect.poll(states, PATIENT).toEqual(['1 done', '197 done', '3 failed']);
    await printed('has no JPEG header');

    const cli = (...args: string[]) => callProgram(args, { CHARTMESH_STORE: file });
    const commands =
      blockOf('docs/entities/workers.md', 'export CHARTMESH_STORE').match(
        /(?<=npx chartmesh ).*/g,
      ) ?? [];
    expect(commands).toHaveLength(3);
    await cli('pause', 'light');
    for (const line of commands) {
      const yes = line.startsWith('reopen') ? ['--yes'] : [];
      expect(await cli(...line.split(' '), ...yes), line).toMatchObject({ code: 0 });
    }

    type('stop');
    await printed('the workers have stopped');
    type('import');
    await printed('album2: 202 {"queued":203}');
    const waiting = async () =>
      (await overview())?.unserved?.find(({ machine }) => machine === 'entity:thumbnails')?.queue;
    await expect
      .poll(waiting, PATIENT)
      .toMatchObject({ inbox: { count: 200 }, queued: { count: 3 }, running: { count: 0 } });
    expect(JSON.stringify((await overview())?.problems)).toContain('thumbnails');

    type('start');
    await expect.poll(states, PATIENT).toContain('203 resize');
    for (const name of ['light', 'heavy']) await cli('resume', name);
    await expect.poll(states, PATIENT).toEqual(['2 done', '394 done', '6 failed']);
    await expect.poll(async () => (await overview())?.unserved, PATIENT).toBeUndefined();
  });
});
