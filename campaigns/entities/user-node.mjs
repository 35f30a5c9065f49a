// What the nodes of the campaigns about steps and children have in common.
import pg from 'pg';
import { entities, postgresStore } from '../../dist/durable/index.js';
import { Cluster } from '../../dist/index.js';

/** Serves `kinds` from PostgreSQL, and resolves to the id of the node. */
export async function startNode(config, postgres, kinds) {
  await Cluster.start({ ...config, store: postgresStore(new pg.Pool(postgres)) });
  for (const kind of kinds) await entities(Cluster, kind).started;
  return Cluster.getLocalNodeId();
}
