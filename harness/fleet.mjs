// Controls nodes in child processes, and collects their messages. Every wait has a time limit.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { fork } from './child-process.mjs';

const PROGRAM = new URL('node-process.mjs', import.meta.url);
const DEADLINE_MS = 120_000;
/** The time within which a process that is not blocked answers a command. */
const ANSWER_MS = 10_000;

/** The monotonic clock, shared by all processes of a machine. */
export const timeNow = () => Number(process.hrtime.bigint()) / 1e6;

export class NodeProcess {
  /** All messages of the process in their order, each with the time `at`. */
  messages = [];
  id = '';
  #waiting = new Set();
  #calls = 0;

  /** `before`: a command that then runs Node.js in its own process, such as `unshare`. */
  constructor(name, program = PROGRAM, before = []) {
    const [execPath, ...execArgv] = [...before, process.execPath, '--expose-gc'];
    this.name = name;
    this.spawnedAt = timeNow();
    this.process = fork(program, {
      execPath,
      execArgv,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
    this.process.on('message', (message) => {
      this.messages.push(message);
      for (const look of [...this.#waiting]) look();
    });
    this.process.once('exit', () => {
      for (const look of [...this.#waiting]) look();
    });
  }

  get isOver() {
    return this.process.exitCode !== null || this.process.signalCode !== null;
  }

  get mark() {
    return this.messages.length;
  }

  /** Resolves to the first matching message from index `from` on. */
  message(fits, what, from = 0, withinMs = DEADLINE_MS) {
    return new Promise((resolve, reject) => {
      let next = from;
      const finish = (end) => {
        clearTimeout(timer);
        this.#waiting.delete(look);
        end();
      };
      const look = () => {
        for (; next < this.messages.length; next += 1) {
          const message = this.messages[next];
          if (fits(message)) return finish(() => resolve(message));
        }
        if (this.isOver) finish(() => reject(new Error(`${this.name} ended without ${what}`)));
      };
      const timer = setTimeout(
        () => finish(() => reject(new Error(`${this.name}: no ${what} in ${withinMs} ms`))),
        withinMs,
      );
      this.#waiting.add(look);
      look();
    });
  }

  /** Runs a command of node-process.mjs. */
  async ask(command, ...args) {
    this.#calls += 1;
    const number = this.#calls;
    const from = this.mark;
    this.process.send({ number, command, args });
    const fits = (message) => message.type === 'reply' && message.number === number;
    const { value, error } = await this.message(fits, command, from);
    if (error !== undefined) throw new Error(`${this.name}: ${command}: ${error}`);
    return value;
  }

  /**
   * With a number as `options`, the node reports once that its mesh has this size, instead of
   * reporting each earlier nodeUp. Other programs have options of their own.
   */
  async start(config, options) {
    const base = { host: '127.0.0.1', port: 0, nodeName: this.name };
    this.id = await this.ask('start', { ...base, ...config }, options);
    return this.id;
  }

  get port() {
    return Number(this.id.slice(this.id.lastIndexOf(':') + 1));
  }

  up(nodeId, from = 0, withinMs = DEADLINE_MS) {
    const fits = (message) => message.type === 'up' && message.nodeId === nodeId;
    return this.message(fits, `nodeUp of ${nodeId}`, from, withinMs);
  }

  down(nodeId, from = 0, withinMs = DEADLINE_MS) {
    const fits = (message) => message.type === 'down' && message.nodeId === nodeId;
    return this.message(fits, `nodeDown of ${nodeId}`, from, withinMs);
  }

  downs(from = 0) {
    return this.messages.slice(from).filter(({ type }) => type === 'down');
  }

  /** Resolves once the node has as many connections as told to `start`. */
  meshed(withinMs = DEADLINE_MS) {
    return this.message(({ type }) => type === 'meshed', 'mesh', 0, withinMs);
  }

  kill(signal = 'SIGKILL') {
    // Taken before the signal, since other processes may react before this process continues.
    const at = timeNow();
    this.process.kill(signal);
    return at;
  }

  /** Leaves the cluster. The process then exits by itself. */
  async leave() {
    const exited = once(this.process, 'exit');
    await this.ask('stop');
    this.process.disconnect();
    await exited;
  }

  async end() {
    if (this.isOver) return;
    const exited = once(this.process, 'exit');
    this.kill();
    await exited;
  }
}

/**
 * Runs `work` with a function that starts node processes, and ends all these processes afterwards.
 */
export async function withProcesses(work) {
  const processes = [];
  try {
    return await work((name, program, before) => {
      const node = new NodeProcess(name, program, before);
      processes.push(node);
      return node;
    });
  } catch (error) {
    for (const silent of await silentOnes(processes)) console.error(silent);
    throw error;
  } finally {
    await Promise.all(processes.map((node) => node.end()));
  }
}

/**
 * Describes each process that does not answer a command: whether it is busy or waiting, and where
 * it waits.
 */
async function silentOnes(processes) {
  const told = await Promise.all(
    processes
      .filter((node) => !node.isOver)
      .map(async (node) => {
        const from = node.mark;
        node.process.send({ number: 0, command: 'connectedIds', args: [] });
        const answer = node.message(({ type }) => type === 'reply', 'answer', from, ANSWER_MS);
        const before = doingOf(node.process.pid);
        return answer.then(
          () => '',
          () => `${node.name} does not answer: ${before}; later ${doingOf(node.process.pid)}`,
        );
      }),
  );
  return told.filter(Boolean);
}

/** From Linux: the state, the used clock ticks, and the place of the wait in the kernel. */
function doingOf(pid) {
  try {
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1].split(' ');
    const where = readFileSync(`/proc/${pid}/wchan`, 'utf8');
    return `state ${fields[0]}, ${Number(fields[11]) + Number(fields[12])} ticks, in ${where}`;
  } catch (error) {
    return error.message;
  }
}
