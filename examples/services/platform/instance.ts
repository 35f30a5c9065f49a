// One process of a service, as a hosting platform runs it: started with environment variables,
// awaited until it is ready, and stopped with SIGTERM.
import { type ChildProcess, fork } from 'node:child_process';
import { createInterface } from 'node:readline';

const WITH_PARENT = new URL('end-with-parent.ts', import.meta.url).href;

export class Instance {
  /** Resolves when the service prints `ready`, and rejects if it ends before that. */
  readonly ready: Promise<void>;
  readonly #process: ChildProcess;
  readonly #ended: Promise<void>;

  constructor(program: URL, name: string, env: Record<string, string>) {
    const child = fork(program, {
      env: { ...process.env, ...env, NODE_NAME: name },
      execArgv: [...process.execArgv, '--import', WITH_PARENT],
      stdio: ['ignore', 'pipe', 'inherit', 'ipc'],
      // Ctrl+C must reach only the parent, since a second signal would end a node at once.
      detached: true,
    });
    this.#process = child;
    this.#ended = new Promise((resolve) => {
      child.once('close', (code, signal) => {
        console.log(`${name}: ended (${signal ?? code})`);
        resolve();
      });
    });
    this.ready = new Promise((resolve, reject) => {
      void this.#ended.then(() => reject(new Error(`${name} ended before it was ready`)));
      if (!child.stdout) return;
      createInterface(child.stdout).on('line', (line) => {
        console.log(`${name}: ${line}`);
        if (line === 'ready') resolve();
      });
    });
  }

  stop(): Promise<void> {
    if (!this.#process.killed) this.#process.kill('SIGTERM');
    return this.#ended;
  }
}
