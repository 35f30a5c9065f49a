import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { spawn } from '../../harness/child-process.mjs';
import { deadlineMs } from './timing.ts';

/** Only a program that hangs reaches this timeout, even on a slow machine. */
const DEADLINE_MS = 60_000;

export interface ProgramOptions {
  /** Default: this Node.js. */
  readonly command?: string;
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
}

/**
 * A child process whose output the test can read and wait for. The test must call `dispose` to kill
 * it.
 */
export class Program {
  readonly child: ChildProcess;
  stdout = '';
  stderr = '';
  readonly #ended: Promise<unknown>;
  readonly #looks = new Set<() => void>();

  constructor(
    args: readonly string[],
    { command = process.execPath, ...options }: ProgramOptions = {},
  ) {
    this.child = spawn(command, args, { ...options, stdio: ['ignore', 'pipe', 'pipe'] });
    this.child.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.stdout += text;
      this.#look();
    });
    this.child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.stderr += text;
    });
    this.#ended = once(this.child, 'close').then(() => this.#look());
  }

  /** All output so far, for error messages. */
  get log(): string {
    return `\n--- stdout\n${this.stdout}\n--- stderr\n${this.stderr}`;
  }

  /** Resolves to the first match in the output, whether written already or later. */
  until(pattern: RegExp, withinMs = DEADLINE_MS): Promise<RegExpExecArray> {
    return new Promise((resolve, reject) => {
      const look = () => {
        const match = pattern.exec(this.stdout);
        if (match) finish(() => resolve(match));
        else if (this.child.exitCode !== null || this.child.signalCode !== null) {
          finish(() => reject(new Error(`the program ended without ${pattern}${this.log}`)));
        }
      };
      const finish = (end: () => void) => {
        clearTimeout(timer);
        this.#looks.delete(look);
        end();
      };
      const timer = setTimeout(
        () => finish(() => reject(new Error(`no ${pattern} in ${withinMs} ms${this.log}`))),
        deadlineMs(withinMs),
      );
      this.#looks.add(look);
      look();
    });
  }

  /** Resolves to the exit code, or to the ending signal, after the end of all output. */
  async exit(withinMs = DEADLINE_MS): Promise<number | string | null> {
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise((_, reject) => {
      timer = setTimeout(
        () => reject(new Error(`still running after ${withinMs} ms${this.log}`)),
        deadlineMs(withinMs),
      );
    });
    try {
      await Promise.race([this.#ended, late]);
    } finally {
      clearTimeout(timer);
    }
    return this.child.exitCode ?? this.child.signalCode;
  }

  dispose(): void {
    this.child.kill('SIGKILL');
  }

  #look(): void {
    for (const look of [...this.#looks]) look();
  }
}
