// Controls the attackers of crowd-program.mjs.
import { once } from 'node:events';
import { fork } from '../../../harness/child-process.mjs';

export class Crowd {
  #process = fork(new URL('crowd-program.mjs', import.meta.url), { execArgv: [] });

  /** Sends one command at a time. */
  async ask(command, ...args) {
    const reply = once(this.#process, 'message');
    this.#process.send({ command, args });
    const [{ value }] = await reply;
    return value;
  }

  end() {
    this.#process.kill('SIGKILL');
  }
}
