/** A NATS server for one test, on a free port. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants } from 'node:fs';
import { spawn } from '../../harness/child-process.mjs';
import { describeUnless } from './describe-unless.ts';
import { freePort } from './free-port.ts';

const PROGRAM = 'nats-server';
const START_LIMIT_MS = 10_000;

function canRun(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export const hasNatsServer = (process.env.PATH ?? '')
  .split(':')
  .some((folder) => canRun(`${folder}/${PROGRAM}`));

/**
 * Skips the tests with a reason when nats-server is not installed. In CI, the tests fail instead.
 */
export function describeNats(name: string, tests: () => void): void {
  describeUnless(hasNatsServer ? null : `${PROGRAM} is not installed`, name, tests);
}

export class NatsServer {
  readonly port: number;
  readonly #options: readonly string[];
  #child: ChildProcess | null = null;

  private constructor(port: number, options: readonly string[]) {
    this.port = port;
    this.#options = ['--addr', '127.0.0.1', '--port', `${port}`, ...options];
  }

  static async start(...options: readonly string[]): Promise<NatsServer> {
    const server = new NatsServer(await freePort(), options);
    await server.restart();
    return server;
  }

  get url(): string {
    return `127.0.0.1:${this.port}`;
  }

  /** Restarts the server on the same port. */
  async restart(): Promise<void> {
    await this.kill();
    const child = spawn(PROGRAM, this.#options, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#child = child;
    let log = '';
    await new Promise<void>((resolve, reject) => {
      const fail = () => reject(new Error(`${PROGRAM} has not started:\n${log}`));
      const timer = setTimeout(fail, START_LIMIT_MS);
      child.once('error', reject).once('exit', fail);
      child.stderr?.setEncoding('utf8').on('data', (text: string) => {
        log += text;
        if (!log.includes('Server is ready')) return;
        clearTimeout(timer);
        resolve();
      });
    });
  }

  /** Reloads the configuration file. Open connections stay. */
  reload(): void {
    this.#child?.kill('SIGHUP');
  }

  /** Kills the server, like a failure of its machine. */
  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = null;
    if (child === null || child.exitCode !== null || child.signalCode !== null) return;
    const ended = once(child, 'exit');
    child.kill('SIGKILL');
    await ended;
  }
}
