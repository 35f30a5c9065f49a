// The child processes of the campaign. They are used again, because loading a build takes about as
// much CPU time as a run.
import { readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { fork } from '../../harness/child-process.mjs';

/** A process that needs longer to stop its nodes, as with a long backlog, is killed. */
const FINISH_MS = 2_000;
const STDERR_CHARACTERS = 1_000;

/** A child process that runs `callers.mjs` or `replica.mjs` on one build. */
class Member {
  /** Null while the process runs, and then its exit code or signal. */
  status = null;
  stderr = '';
  #child;
  #waiting = new Map();
  #requests = 0;
  #waitedMs = 0;

  constructor(program, folder) {
    this.#child = fork(fileURLToPath(new URL(`${program}.mjs`, import.meta.url)), [folder], {
      execArgv: ['--no-warnings'],
      // Linux may divide the CPU between sessions. In one session, all processes of the campaign
      // together would get no more than a single busy program in another terminal.
      detached: true,
      stdio: ['ignore', 'ignore', 'pipe'],
      // Reading the host's certificates would take longer than the rest of the start.
      env: { ...process.env, NODE_EXTRA_CA_CERTS: '' },
    });
    this.#child.stderr.setEncoding('utf8').on('data', (text) => {
      this.stderr = (this.stderr + text).slice(-STDERR_CHARACTERS);
    });
    this.#child.on('message', ({ number, ...reply }) => this.#waiting.get(number)?.(reply));
    this.exited = new Promise((resolve) => {
      this.#child.on('close', (code, signal) => {
        this.status = signal ?? code;
        const error = `the process ended with ${this.status} ${this.stderr}`.trim();
        for (const settle of this.#waiting.values()) settle({ error });
        resolve();
      });
    });
  }

  ask(command, argument) {
    return new Promise((resolve, reject) => {
      const number = ++this.#requests;
      const settle = ({ value, error }) => {
        this.#waiting.delete(number);
        if (error) reject(new Error(`the command "${command}" failed: ${error}`));
        else resolve(value);
      };
      this.#waiting.set(number, settle);
      this.#child.send({ number, command, argument }, (error) => error && settle({ error }));
    });
  }

  kill(signal) {
    this.#child.kill(signal);
  }

  /** How long the main thread has been ready to run while all cores were taken, since its start. */
  waitedForCpuMs() {
    try {
      const [, waitedNs] = readFileSync(`/proc/${this.#child.pid}/schedstat`, 'utf8').split(' ');
      this.#waitedMs = Number(waitedNs) / 1e6;
    } catch {
      // The process has ended, so the last reading stays.
    }
    return this.#waitedMs;
  }
}

export class Pool {
  /** The program and the build of each process. */
  #kinds = new Map();
  #idle = new Set();

  take(program, folder) {
    const kind = `${program} ${folder}`;
    const idle = [...this.#idle].find((member) => this.#kinds.get(member) === kind);
    if (this.#idle.delete(idle)) return idle;
    const member = new Member(program, folder);
    this.#kinds.set(member, kind);
    member.exited.then(() => {
      this.#kinds.delete(member);
      this.#idle.delete(member);
    });
    return member;
  }

  /** Stops the nodes of a process, and keeps the process for another run if that succeeds. */
  async giveBack(member) {
    const finished = member.ask('finish').catch(() => false);
    if (await Promise.race([finished, wait(FINISH_MS, false)])) this.#idle.add(member);
    else member.kill('SIGKILL');
  }

  close() {
    for (const member of this.#kinds.keys()) member.kill('SIGKILL');
  }
}
