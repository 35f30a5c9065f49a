/** A private nginx for one test, with the settings of Debian's package. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { describeUnless } from './describe-unless.ts';
import { freePort } from './free-port.ts';
import { Program } from './program.ts';
import { until } from './until.ts';

const PROGRAM = '/usr/sbin/nginx';
const SETTINGS = '/etc/nginx/nginx.conf';

export function describeNginx(name: string, tests: () => void): void {
  const isInstalled = existsSync(PROGRAM) && existsSync(SETTINGS);
  describeUnless(isInstalled ? null : "Debian's nginx is not installed", name, tests);
}

/** Serves one site on loopback, in place of its port 80, until the end of the test. */
export async function startNginx(site: string): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-nginx-'));
  const address = `127.0.0.1:${await freePort()}`;
  const own = site.replace('listen 80;', `listen ${address};`);
  if (own === site) throw new Error('the site has no line `listen 80;`');
  const folders = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (name) => `${name}_temp_path ${folder}/${name};`,
  );
  // Excludes the machine's own sites, and keeps all files that nginx writes in the folder.
  const settings = readFileSync(SETTINGS, 'utf8')
    .replace(/^\s*(user|pid|error_log|access_log|include(?!.*mime\.types)) .*$/gm, '')
    .replace(/^http \{/m, () => `http { access_log off; ${folders.join(' ')}\n${own}`);
  writeFileSync(join(folder, 'nginx.conf'), settings);
  const alone = `daemon off; master_process off; pid ${folder}/pid;`;
  const args = ['-e', 'stderr', '-c', join(folder, 'nginx.conf'), '-g', alone];
  const nginx = new Program(args, { command: PROGRAM });
  onTestFinished(async () => {
    nginx.dispose();
    await nginx.exit();
    rmSync(folder, { recursive: true });
  });
  // nginx writes its PID file once it is listening.
  await until(() => existsSync(`${folder}/pid`) || nginx.child.exitCode !== null, { everyMs: 20 });
  if (nginx.child.exitCode !== null) throw new Error(`nginx has not started${nginx.log}`);
  return `http://${address}`;
}
