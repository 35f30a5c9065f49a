/**
 * Network namespaces of this test process. For TCP, each namespace is a separate machine.
 *
 * Each name includes the id of its process. So the cleanup removes the namespaces of crashed runs,
 * but not of a parallel run. Tests change nothing outside of these namespaces.
 */
import { execFileSync } from 'node:child_process';
import { accessSync } from 'node:fs';

const PREFIX = 'chartmesh';
const NAME = new RegExp(`^${PREFIX}-(\\d+)-\\S+`);

let made = 0;

/** Runs a program and returns its output. Throws an error with the program's error output. */
export function run(program: string, args: readonly string[], input = ''): string {
  return execFileSync(program, args, { input, encoding: 'utf8', stdio: 'pipe' });
}

/** The reason why this machine cannot create namespaces, or null. */
export function namespaceProblem(): string | null {
  if (process.platform !== 'linux') return 'network namespaces need Linux';
  if (process.getuid?.() !== 0) return 'network namespaces need root';
  for (const tool of ['ip', 'iptables', 'iptables-restore']) {
    const isThere = (process.env.PATH ?? '').split(':').some((folder) => canRun(folder, tool));
    if (!isThere) return `${tool} is not installed`;
  }
  try {
    const name = addNamespaces(['probe'])[0] ?? '';
    run('ip', ['netns', 'exec', name, 'iptables', '-A', 'INPUT', '-j', 'DROP']);
    deleteNamespace(name);
    return null;
  } catch (error) {
    return `no network namespace can be made: ${error}`;
  }
}

function canRun(folder: string, tool: string): boolean {
  try {
    accessSync(`${folder}/${tool}`);
    return true;
  } catch {
    return false;
  }
}

export function addNamespaces(labels: readonly string[]): readonly string[] {
  const names = labels.map((label) => {
    made += 1;
    return `${PREFIX}-${process.pid}-${made}${label}`;
  });
  ip(names.map((name) => `netns add ${name}`));
  return names;
}

/** Runs several commands of `ip` together, inside a namespace if given. */
export function ip(lines: readonly string[], namespace?: string): void {
  const where = namespace === undefined ? [] : ['-n', namespace];
  run('ip', [...where, '-batch', '-'], `${lines.join('\n')}\n`);
}

/**
 * Kills the processes in a namespace, and then deletes it. A namespace that still had processes
 * would continue to exist without a name.
 */
export function deleteNamespace(name: string): void {
  for (const pid of run('ip', ['netns', 'pids', name]).split('\n').filter(Boolean)) {
    try {
      process.kill(Number(pid), 'SIGKILL');
    } catch {
      // The process has already ended.
    }
  }
  run('ip', ['netns', 'delete', name]);
}

/** Deletes the namespaces of ended processes. */
export function sweepNamespaces(): void {
  const names = run('ip', ['netns', 'list']).split('\n');
  for (const line of names) {
    const [, pid] = NAME.exec(line) ?? [];
    const [name] = line.split(' ');
    if (name && pid && !isAlive(Number(pid))) deleteNamespace(name);
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}
