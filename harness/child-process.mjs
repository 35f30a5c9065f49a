// Like `fork` and `spawn` of node:child_process, for children that must end with this process.
// `run` replaces `spawnSync`, which cannot hold the needed pipe.
//
// Each child has an additional pipe, whose other end only this process holds. The kernel closes the
// pipe at the end of this process. A shell beside the child waits for this and kills the child. The
// shell already waits before the child loads its program, and also while the child is busy or
// stopped by a signal.
import * as node from 'node:child_process';
import { once } from 'node:events';

/** Windows has no such shell, so there the child itself must notice. */
const hasShell = process.platform !== 'win32';

export function spawn(command, args = [], options = {}) {
  if (!hasShell) return node.spawn(command, args, options);
  const stdio = asList(options.stdio ?? 'pipe');
  const [shell, ...wrapped] = guarded(stdio, [command, ...args]);
  return holding(node.spawn(shell, wrapped, { ...options, stdio: [...stdio, 'pipe'] }));
}

export function fork(program, args = [], options = {}) {
  if (!Array.isArray(args)) return fork(program, [], args);
  if (!hasShell) return node.fork(program, args, options);
  const { execPath = process.execPath, execArgv = process.execArgv } = options;
  const stdio = asList(options.stdio ?? (options.silent ? 'pipe' : 'inherit'));
  if (!stdio.includes('ipc')) stdio.push('ipc');
  const [shell, ...wrapped] = guarded(stdio, [execPath, ...execArgv]);
  const own = { execPath: shell, execArgv: wrapped, stdio: [...stdio, 'pipe'] };
  return holding(node.fork(program, args, { ...options, ...own }));
}

/** Resolves to the text results of `spawnSync`. The status is 127 for a missing program. */
export async function run(command, args, options) {
  const child = spawn(command, args, options);
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr']) {
    child[name]?.setEncoding('utf8').on('data', (text) => {
      printed[name] += text;
    });
  }
  const [status, signal] = await once(child, 'close');
  return { status, signal, ...printed };
}

function asList(stdio) {
  return Array.isArray(stdio) ? [...stdio] : [stdio, stdio, stdio];
}

/**
 * The command for a shell, which then becomes the program. So the program has the process id of the
 * child and receives every signal. `$$` is this process id, also in the waiting part of the shell.
 */
function guarded(stdio, command) {
  const pipe = stdio.length;
  // The waiting shell closes its stdio, because otherwise the parent would keep waiting for more
  // output.
  const closed = stdio.map((_, fd) => `${fd}>&-`).join(' ');
  const wait = `trap "" HUP INT TERM; read -r _ <&${pipe} || kill -KILL $$`;
  return ['/bin/sh', '-c', `{ ${wait}; } ${closed} & exec "$@" ${pipe}<&-`, 'sh', ...command];
}

/**
 * When the child exits, a line is written to the pipe, so that the waiting shell ends without
 * killing. Another process may soon have the same id.
 */
function holding(child) {
  const pipe = child.stdio?.at(-1);
  pipe?.on('error', () => {});
  // This process may end before its children have: the pipe alone must not keep it alive.
  pipe?.unref();
  child.once('exit', () => {
    // The event `close` of the child waits for the end of the pipe.
    pipe?.ref();
    pipe?.end('\n');
  });
  return child;
}
