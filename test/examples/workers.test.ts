/**
 * examples/workers as its guide starts it, with real processes. With WORKERS_PICTURES it leaves
 * screenshots in that folder.
 */

import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { spawn } from '../../campaigns/support/child-process.mjs';
import type { Live, Overview } from '../../src/console/protocol/views.ts';
import { ROOT } from '../package/packed.ts';
import { blockOf, everyBlockOf } from '../readme/blocks.ts';
import { describeBrowser, openBrowser } from '../support/browser.ts';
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
  return { file, port, printed, overview, type: (line: string) => child.stdin?.write(`${line}\n`) };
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
    test('Retry all after an outage bills each photo once', { timeout: 480_000 }, async () => {
      const { file, port, printed, overview, type } = await started();
      const browser = await openBrowser();
      onTestFinished(() => browser.close());
      const page = await browser.newPage({ viewport: { width: 1_280, height: 900 } });
      page.setDefaultTimeout(PATIENT.timeout);
      const folder = process.env.WORKERS_PICTURES;
      const picture = async (name: string) =>
        folder && page.screenshot({ path: join(folder, `${name}.png`), animations: 'disabled' });
      const button = (name: string) => page.getByRole('button', { name, exact: true });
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
        .filter({ hasText: '197 thumbnails failed in resize: 504' });
      await outage.waitFor();
      await page.getByText('6 thumbnails failed in resize: … has no JPEG header').waitFor();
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
      await page.getByText('196 of 196 done').waitFor();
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
  });
});
