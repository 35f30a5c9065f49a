import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from './packed.ts';

/** A repository whose only commit has the sources as they are now, committed or not. */
export function cloneOfSources(): string {
  const folder = mkdtempSync(join(tmpdir(), 'chartmesh-clone-'));
  const git = (cwd: string, ...args: readonly string[]) =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' });
  const sources = git(ROOT, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of sources.split('\0').filter((name) => name && existsSync(join(ROOT, name)))) {
    cpSync(join(ROOT, file), join(folder, file));
  }
  git(folder, 'init', '--quiet');
  git(folder, 'add', '--all');
  const author = ['-c', 'user.name=test', '-c', 'user.email=test@localhost'];
  git(folder, ...author, '-c', 'commit.gpgsign=false', 'commit', '--quiet', '--message', 'Sources');
  return folder;
}
