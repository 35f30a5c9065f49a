// Processes without a node, to measure the machine's own cost.
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { fork } from '../../harness/child-process.mjs';

/**
 * Starts `size` processes of `program`. Runs `work` with a function for commands to each process,
 * and returns their answers.
 */
export async function withBare(program, size, work) {
  const processes = Array.from({ length: size }, () => fork(fileURLToPath(program)));
  const askAll = (commandOf) =>
    Promise.all(
      processes.map(async (child, index) => {
        const answer = once(child, 'message');
        child.send(commandOf(index));
        return (await answer)[0];
      }),
    );
  try {
    return await work(askAll);
  } finally {
    for (const child of processes) child.kill('SIGKILL');
  }
}

/**
 * Serves `commands` in a process started by `withBare` from the module at `url`. Has no effect in
 * any other process.
 */
export function serve(url, commands) {
  if (!process.send || process.argv[1] !== fileURLToPath(url)) return;
  process.on('message', async (message) => process.send(await commands[message.type](message)));
  process.on('disconnect', () => process.exit());
}
