// The PostgreSQL server of a measurement.
import { PostgresServer } from '../../harness/postgres-server.mjs';

/** As on a server in production, each commit waits for the disk. */
const SETTINGS = ['fsync=on', 'shared_buffers=1GB', 'max_wal_size=4GB', 'max_connections=100'];

/** Starts a new server, and stops it once `measure` has settled. */
export async function onServer(measure) {
  const server = await PostgresServer.start(SETTINGS);
  try {
    return await measure(server);
  } finally {
    await server.stop();
  }
}
