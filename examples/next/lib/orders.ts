import { Cluster } from 'chartmesh';
import { entities, postgresStore } from 'chartmesh/durable';
import { orderKind } from './order';

// Next.js runs this module for instrumentation.ts, again for routes and pages, and after each save.
export const orders = entities(Cluster, orderKind, {
  ifServed: process.env.NODE_ENV === 'development' ? 'replace' : 'keep',
});

export function startNode(): Promise<void> {
  const url = process.env.DATABASE_URL;
  if (!url) throw new Error('Set DATABASE_URL to a PostgreSQL database');
  const store = postgresStore(url, { schema: 'chartmesh' });
  // With `stopOnSignals`, running requests finish even if this server is the only node.
  return Cluster.start({ store, ifRunning: 'keep', stopOnSignals: true });
}
