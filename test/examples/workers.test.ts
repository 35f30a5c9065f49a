/**
 * examples/workers as its guide starts it, with real processes. With WORKERS_PICTURES it leaves
 * screenshots in that folder.
 */

import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../harness/child-process.mjs';
import { blockOf, everyBlockOf } from '../../harness/manual/blocks.ts';
import type { Live, Overview } from '../../src/console/protocol/views.ts';
import { ROOT } from '../package/packed.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
import { callProgram } from '../support/call-program.ts';
import { freePort } from '../support/free-port.ts';

const PATIENT = { timeout: 120_000, interval: 250 };
const THUMBNAILS = 'entity:thumbnails';
const read = (path: string) => readFileSync(join(ROOT, path), 'utf8');

test('the code blocks of docs/entities/workers.md equal the files of examples/workers', () => {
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
  return { file, port, printed, overview, type: (line: string) => child.stdin?.write(`${line}\n`) };
}

async function openPage() {
  const browser = await openBrowser();
  onTestFinished(() => browser.close());
  const page = await browser.newPage({ viewport: { width: 1_280, height: 900 } });
  page.setDefaultTimeout(PATIENT.timeout);
  const folder = process.env.WORKERS_PICTURES;
  const picture = async (name: string) =>
    folder && page.screenshot({ path: join(folder, `${name}.png`), animations: 'disabled' });
  const button = (name: string) => page.getByRole('button', { name, exact: true });
  return { page, picture, button };
}

describe('the example', () => {
  test('counts its waiting jobs while all workers are stopped, and finishes them when the workers return', {
    timeout: 480_000,
  }, async () => {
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
      const yes = line.startsWith('retry') ? ['--yes'] : [];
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

  describeBrowser('in Chromium', () => {
    test('after "Retry all" resumes the jobs that failed in an outage, the provider has billed each photo once', {
      timeout: 480_000,
    }, async () => {
      const { file, port, printed, overview, type } = await started();
      const { page, picture, button } = await openPage();
      const failed = (count: number) =>
        page.locator('.queue .alarm').getByLabel(`${count} failed`, { exact: true });
      const done = async () =>
        (await overview())?.machines
          .find(({ machine }) => machine === 'entity:thumbnails')
          ?.states.find(({ path }) => path === 'done')?.count;
      await expect.poll(done, PATIENT).toBe(197);
      type('outage');
      type('import');
      await page.goto(`http://127.0.0.1:${port}/ops`);
      await failed(203).waitFor();
      await picture('overview');
      await failed(203).click();
      const outage = page
        .getByRole('listitem')
        .filter({ hasText: 'thumbnails: 197 failed in resize: 504' });
      await outage.waitFor();
      await page.getByText('thumbnails: 6 failed in resize: … has no JPEG header').waitFor();
      await expect
        .poll(() => page.locator('.buttons button').allInnerTexts())
        .toEqual(['Retry all', 'Delete all']);
      await button('Full window').waitFor();
      await picture('failed');

      type('outage');
      await printed('the provider is back');
      await page.goto(`http://127.0.0.1:${port}/ops/entities/thumbnails/album2-1.jpg`);
      await button('Retry').waitFor();
      await picture('job');
      await button('Retry').click();
      await page.getByRole('dialog').getByRole('button', { name: 'Retry' }).click();
      await expect.poll(done, PATIENT).toBe(198);
      await page.goBack();
      await page
        .getByRole('listitem')
        .filter({ hasText: 'failed in resize: 504' })
        .getByRole('button', { name: 'Retry all' })
        .click();
      await button('Retry 196 jobs').waitFor();
      await picture('dialog');
      await button('Retry 196 jobs').click();
      await page.getByText('196 of 196 retried').waitFor();
      await expect.poll(done, PATIENT).toBe(394);
      await failed(6).waitFor();
      type('bill');
      await printed('the provider bills 394 thumbnails for 394 photos');

      type('stop');
      await printed('the workers have stopped');
      const args = ['ls', 'entities', 'thumbnails', '--failed', '--cause', 'album2'];
      const { stdout } = await callProgram(args, { CHARTMESH_STORE: file });
      expect(stdout.match(/resize: \S+ has no JPEG header/g)).toHaveLength(3);
    });

    test('the jobs of two aborted albums never call the provider again, and "Run now" finishes the delayed jobs of another album', {
      timeout: 480_000,
    }, async () => {
      const { file, port, printed, overview, type } = await started();
      const { page, picture, button } = await openPage();
      const open = (path: string) => page.goto(`http://127.0.0.1:${port}/ops/${path}`);
      const confirm = (name: string) =>
        page.getByRole('dialog').getByRole('button', { name, exact: true }).click();
      const cli = (...args: string[]) => callProgram(args, { CHARTMESH_STORE: file });
      const counts = async () => {
        const kind = (await overview())?.machines.find((each) => each.machine === THUMBNAILS);
        const states = kind?.states.map(({ path, count }) => [path, count]) ?? [];
        return { ...Object.fromEntries(states), delayed: kind?.queue?.delayed?.count };
      };
      const reaches = (expected: object) => expect.poll(counts, PATIENT).toMatchObject(expected);

      // Albums 2 and 3 will be aborted, and album 4 must finish. Three photos of each album are
      // corrupt.
      await reaches({ done: 197, failed: 3 });
      for (const line of ['throttle', 'import', 'import', 'import']) type(line);
      await reaches({ resize: 591, delayed: 591, failed: 12 });
      type('throttle');
      await printed('the provider accepts requests');

      const block = blockOf('docs/production/runbook.md', 'npx chartmesh pause light');
      const [pause = [], select = [], abort = [], check = [], resume = []] = block
        .trim()
        .split('\n')
        .map((line) => line.replaceAll("'", '').split(' ').slice(2));
      const listed = async (args: string[]) =>
        (await cli(...args)).stdout.match(/^thumbnails\/album2-/gm)?.length ?? 0;
      expect(await cli(...pause)).toMatchObject({ code: 0 });
      // Without the pause, this job would call the provider now.
      expect(await cli('retry', 'thumbnails/album2-1.jpg', '--now')).toMatchObject({ code: 0 });
      expect(await listed(select)).toBeGreaterThan(0);
      expect((await cli(...abort, '--yes')).stdout).toBe('197 of 197 entities done\n');
      expect(await listed(check)).toBe(0);

      const cancelAlbum = async (choice: string) => {
        await open('entities/thumbnails?status=active&field=context.input.album&value=album3');
        await button('Cancel all').click();
        await page.getByRole('radio', { name: choice }).check();
        await confirm('Cancel 197 runs');
        await page.getByText('197 of 197 done').waitFor();
      };
      await cancelAlbum('Wait for the step');
      await page.getByText('197 jobs continue').waitFor();
      await picture('continuing');
      await open('entities/thumbnails/album3-1.jpg');
      await page.getByText('This job was cancelled, but its step had begun').waitFor();
      await page.getByText('Received cancel by operator').waitFor();
      await picture('cancelling');
      await cancelAlbum('Abort the step');
      await expect.poll(() => page.getByText('jobs continue').count()).toBe(0);
      await reaches({ cancelled: 394, resize: 197 });
      expect(await cli(...resume)).toMatchObject({ code: 0 });

      await open('entities/thumbnails/album4-1.jpg');
      await button('Run now').click();
      await picture('run-now');
      await confirm('Run now');
      await page.getByText('resize 2 attempts').waitFor();
      await page.getByText('Attempt 1 failed: Error: 429 from the image provider').waitFor();
      await page.getByText(/^at resize \(.*media\.ts:\d+/).waitFor();
      await picture('trace');
      // "Run all now" would also run any job of the aborted albums that was still waiting for a
      // retry.
      await open('entities/thumbnails?status=delayed');
      await button('Run all now').click();
      await button('Run 196 entities').waitFor();
      await picture('run-all-now');
      await confirm('Run 196 entities');
      await page.getByText('196 of 196 retried').waitFor();
      await reaches({ done: 394, cancelled: 394, failed: 12, resize: 0 });
      type('requests');
      await printed('197 for album1, 197 for album2, 197 for album3, 394 for album4.');
    });
  });
});
