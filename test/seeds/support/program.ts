/** Runs a program in a real process. A test can wait for its output, and send it signals. */
import type { ChildProcess } from 'node:child_process';
import { spawn } from '../../../harness/child-process.mjs';
import { freePort } from '../../support/free-port.ts';

export interface ProgramOptions {
  readonly cwd: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** Returns distinct ports that are currently free on every interface. */
export async function freePorts(count: number): Promise<readonly number[]> {
  const ports = new Set<number>();
  while (ports.size < count) ports.add(await freePort('0.0.0.0'));
  return [...ports];
}

const running = new Set<Program>();

/** Kills all programs that still run. Call it in `afterEach`, so that none outlives its test. */
export async function killPrograms(): Promise<void> {
  await Promise.all([...running].map((program) => program.end('SIGKILL')));
}

export class Program {
  readonly #child: ChildProcess;
  readonly #exit: Promise<Exit>;
  readonly #changed = new Set<() => void>();
  #stdout = '';
  #stderr = '';

  constructor({ cwd, args, env = {} }: ProgramOptions) {
    this.#child = spawn(process.execPath, args, {
      cwd,
      // Only PATH is inherited, because NODE_OPTIONS or CI would change the program's behaviour.
      env: { PATH: process.env.PATH, ...env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
    running.add(this);
    this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.#stdout += text;
      this.#notify();
    });
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#stderr += text;
      this.#notify();
    });
    this.#exit = new Promise((resolve) => {
      this.#child.once('close', (code, signal) => {
        running.delete(this);
        resolve({ code, signal });
        this.#notify();
      });
    });
  }

  /** The complete lines that the program has written to stdout so far. */
  get lines(): readonly string[] {
    return this.#stdout.split('\n').slice(0, -1);
  }

  get stderr(): string {
    return this.#stderr;
  }

  /** Resolves once `isThere` is true. After the timeout or an exit, rejects with all output. */
  until(isThere: (lines: readonly string[]) => boolean, timeoutMs = 60_000): Promise<void> {
    return new Promise((resolve, reject) => {
      const finish = (end: () => void) => {
        clearTimeout(timer);
        this.#changed.delete(check);
        end();
      };
      const fail = (why: string) =>
        finish(() => reject(new Error(`${why}\n${this.#stdout}\n${this.#stderr}`)));
      const check = () => {
        if (isThere(this.lines)) finish(resolve);
        else if (!running.has(this)) fail('the program ended');
      };
      const timer = setTimeout(() => fail(`not seen within ${timeoutMs} ms`), timeoutMs);
      this.#changed.add(check);
      check();
    });
  }

  untilLine(pattern: RegExp, timeoutMs?: number): Promise<void> {
    return this.until((lines) => lines.some((line) => pattern.test(line)), timeoutMs);
  }

  write(text: string): void {
    this.#child.stdin?.write(text);
  }

  get isRunning(): boolean {
    return running.has(this);
  }

  exit(): Promise<Exit> {
    return this.#exit;
  }

  end(signal: NodeJS.Signals): Promise<Exit> {
    this.#child.kill(signal);
    return this.#exit;
  }

  #notify(): void {
    for (const check of [...this.#changed]) check();
  }
}
