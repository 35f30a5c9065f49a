// What the nodes of the campaigns about steps, limits and children have in common.
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';

/** Serves `kinds` from PostgreSQL, and resolves to the id of the node. */
export async function startNode(config, postgres, kinds) {
  await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  for (const kind of kinds) await entities(Cluster, kind).started;
  return Cluster.getLocalNodeId();
}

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
