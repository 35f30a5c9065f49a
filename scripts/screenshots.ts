// `npm run docs:screenshots`: takes the manual's screenshots of the console, from real processes.
// It needs Chromium on the PATH, and the ports 4001 to 4003, which the pictures show.
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { Page } from 'playwright-core';
import { spawn } from '../harness/child-process.mjs';
import { openBrowser } from '../harness/chromium.ts';
import { freePort } from '../harness/free-port.mjs';

const PATIENCE_MS = 120_000;
const NODE = `
import { Cluster } from './dist/index.js';
const [nodeName, port, role] = process.argv.slice(1);
await Cluster.start({
  nodeName,
  host: '127.0.0.1',
  port: Number(port),
  seeds: port === '4001' ? [] : ['127.0.0.1:4001'],
  clusterSecret: process.env.CHARTMESH_SECRET,
  metadata: { role },
});
console.log('running');
`;

process.chdir(fileURLToPath(new URL('..', import.meta.url)));
const folder = mkdtempSync(join(tmpdir(), 'chartmesh-screenshots-'));
const children: ChildProcess[] = [];
const browser = await openBrowser();
try {
  for (const scene of [cluster, order, queue]) await scene().finally(stopChildren);
} finally {
  await browser.close();
  rmSync(folder, { recursive: true, force: true });
}

async function cluster(): Promise<void> {
  const env = { CHARTMESH_SECRET: 'the secret of the screenshots' };
  for (const node of ['a 4001 gateway', 'b 4002 web', 'c 4003 web'])
    await start(['--input-type=module', '--eval', NODE, ...node.split(' ')], env).prints(/running/);
  const command = ['dist/cli/main.js', 'console', '--seed', '127.0.0.1:4001', '--no-open'];
  const url = await start(command, env).prints(/http:\S+(?=\s)/);
  const page = await open(url, { width: 1280, height: 596 }, 1.5);
  await page.getByText('6 of 6 links connected').waitFor();
  await save(page, 'cluster');

  await page.setViewportSize({ width: 1440, height: 820 });
  await page.getByLabel('a sees b').click();
  await page.getByRole('heading', { name: /a → b/ }).waitFor();
  await save(page, 'peer');
}

async function order(): Promise<void> {
  const args = ['--import', 'tsx', 'examples/shop/main.ts', '--samples', join(folder, 'shop.db')];
  const env = { PORT: String(await freePort()), CLUSTER_PORT: '4001' };
  const url = await start(args, env).prints(/http:\S+\/ops/);
  const page = await open(`${url}/entities/orders/o-109`, { width: 1440, height: 1280 });
  await page.getByText('which is halted').waitFor();
  await save(page, 'console');
}

async function queue(): Promise<void> {
  const env = { PORT: String(await freePort()), DATABASE: join(folder, 'workers.db') };
  const platform = start(['--import', 'tsx', 'examples/workers/main.ts'], env);
  const url = await platform.prints(/http:\S+\/ops/);
  const failed = `${url}/entities/thumbnails?state=sequence.failed`;
  const page = await open(failed, { width: 1280, height: 960 });
  await page.getByText('197 done', { exact: true }).waitFor();
  platform.child.stdin?.write('outage\nimport\n');
  await page.getByText('203 matches').waitFor();
  await page.getByText('203 failed', { exact: true }).waitFor();
  await page.getByText('thumbnails: 197 failed').waitFor();
  await save(page, 'queue');
}

/** Starts Node.js. `prints` resolves to the first match in its output. */
function start(args: readonly string[], env: NodeJS.ProcessEnv) {
  const child = spawn(process.execPath, args, {
    env: { ...process.env, ...env },
    stdio: 'pipe',
  });
  children.push(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream?.on('data', (text) => {
      output += text;
    });
  }
  async function prints(pattern: RegExp): Promise<string> {
    for (let ms = 0; ms < PATIENCE_MS && child.exitCode === null; ms += 100) {
      const [match] = pattern.exec(output) ?? [];
      if (match !== undefined) return match;
      await sleep(100);
    }
    throw new Error(`a process has not printed ${pattern}, but:\n${output}`);
  }
  return { child, prints };
}

async function stopChildren(): Promise<void> {
  const running = children.splice(0).filter((child) => child.exitCode === null);
  await Promise.all(running.map((child) => child.kill() && once(child, 'exit')));
}

async function open(url: string, viewport: { width: number; height: number }, scale = 1) {
  const page = await browser.newPage({ viewport, deviceScaleFactor: scale });
  page.setDefaultTimeout(PATIENCE_MS);
  await page.goto(url);
  return page;
}

async function save(page: Page, name: string): Promise<void> {
  await page.waitForSelector('.placeholder', { state: 'detached' });
  await page.evaluate('document.fonts.ready');
  await page.mouse.move(0, 0);
  await page.screenshot({ path: `docs/${name}.png`, animations: 'disabled' });
  console.log(`docs/${name}.png`);
}
