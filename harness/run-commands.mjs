// The child's side of `NodeProcess` in fleet.mjs, for a node that uses only the public API.
import { Cluster } from '../dist/index.js';

/** Runs the commands of the parent process. `own` has `start`, and may replace the others. */
export function runCommands(own) {
  const commands = {
    /** Answers once the modules are loaded, which takes longer than the start. */
    load: () => {},
    stop: () => Cluster.stop(),
    ...own,
  };
  process.on('message', async ({ number, command, args }) => {
    try {
      process.send({ type: 'reply', number, value: await commands[command](...args) });
    } catch (error) {
      process.send({ type: 'reply', number, error: String(error?.stack ?? error) });
    }
  });
  // Like a container after its stop, the process ends without waiting for calls that still run.
  process.on('disconnect', () => process.exit());
}
