// The process of a measured node.
import pg from 'pg';
import { runCommands } from '../durable/commands.mjs';
import { entities, LocalCluster, postgresStore, systemPorts } from '../support/build.mjs';

/**
 * Serves the kinds. The command `run` calls `work` with the entities of the first kind and its own
 * arguments, and replies with the CPU time of this process in milliseconds.
 */
export function serve(kinds, work) {
  let served;
  runCommands({
    async start(config, { postgres }) {
      const cluster = new LocalCluster({ ...systemPorts(), allowPortZero: true });
      await cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
      served = kinds.map((kind) => entities(cluster, kind));
      await Promise.all(served.map(({ started }) => started));
      return '';
    },
    async run(...args) {
      const before = process.cpuUsage();
      await work(served[0], ...args);
      const { user, system } = process.cpuUsage(before);
      return (user + system) / 1_000;
    },
  });
}
