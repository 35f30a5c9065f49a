/** Runs the commands of a manual page as a user types them. */
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { addNamespaces, deleteNamespace, ip, run } from './network-namespace.ts';
import { Program } from './program.ts';

/** Only a command that hangs reaches this timeout, even one that installs or builds. */
export const COMMANDS_LIMIT_MS = 300_000;

/** Omits the variables that the test runner and an outer `npm run` set for child processes. */
const { NODE_ENV: _, NODE_OPTIONS: __, INIT_CWD: ___, ...ENV } = process.env;

/**
 * The processes of a PID namespace end with its shell, even when the test run is killed. Where a
 * user may not create one, only the shell is ended.
 */
const UNSHARE = ['--pid', '--kill-child', '--mount-proc'];
const TOGETHER =
  spawnSync('unshare', [...UNSHARE, 'true']).status === 0 ? ['unshare', ...UNSHARE] : [];

export class Terminal {
  readonly env: NodeJS.ProcessEnv;
  readonly #folder: string;
  readonly #programs: string;
  #namespace: string | null = null;

  constructor(folder: string) {
    this.#folder = folder;
    this.#programs = join(folder, '.tmp/bin');
    this.env = { ...ENV, PATH: `${this.#programs}:${ENV.PATH}` };
  }

  /** Replaces a program with a shell script. */
  replace(program: string, script: string): void {
    mkdirSync(this.#programs, { recursive: true });
    writeFileSync(join(this.#programs, program), `#!/bin/sh\n${script}\n`);
    chmodSync(join(this.#programs, program), 0o755);
  }

  /**
   * Later commands run in a network namespace with loopback and these addresses alone. There they
   * can use fixed ports and all interfaces, and reach nothing else.
   */
  goOffline(...addresses: readonly string[]): void {
    const [namespace = ''] = addNamespaces(['terminal']);
    onTestFinished(() => deleteNamespace(namespace));
    ip(['link set lo up', ...addresses.map((each) => `addr add ${each}/32 dev lo`)], namespace);
    this.#namespace = namespace;
  }

  /** The shell ends at the first command that fails, and with the test at the latest. */
  start(commands: string): Program {
    const inside = this.#namespace ? ['ip', 'netns', 'exec', this.#namespace] : [];
    const [command = '', ...args] = [...inside, ...TOGETHER, 'bash', '-e', '-c', commands];
    const shell = new Program(args, { command, cwd: this.#folder, env: this.env });
    onTestFinished(async () => {
      shell.dispose();
      await shell.exit();
    });
    return shell;
  }

  /** Expects the commands to succeed. */
  async run(commands: string): Promise<Program> {
    const shell = this.start(commands);
    expect(await shell.exit(COMMANDS_LIMIT_MS), shell.log).toBe(0);
    return shell;
  }

  /** Ctrl+C for the offline process whose arguments begin with these words. */
  interrupt(words: string): void {
    const pids = run('ip', ['netns', 'pids', `${this.#namespace}`]).match(/\d+/g) ?? [];
    const pid = pids.find((each) =>
      readFileSync(`/proc/${each}/cmdline`, 'utf8').replaceAll('\0', ' ').startsWith(words),
    );
    if (pid === undefined) throw new Error(`${words} does not run`);
    process.kill(Number(pid), 'SIGINT');
  }

  /** The body of a response, as a program in this terminal receives it. */
  async fetch(url: string, method = 'GET', cookie = ''): Promise<string> {
    const options = `{ method: '${method}', headers: { cookie: '${cookie}' } }`;
    const program = `fetch('${url}', ${options}).then((answer) => answer.text())`;
    return (await this.run(`node -e "${program}.then((text) => process.stdout.write(text))"`))
      .stdout;
  }
}
