import type { EntityStore, StoreSession } from '../../durable/store/entity-store.ts';
import type { SimulatedStore } from './simulated-store.ts';

/** The simulated store, with a callback that may replace methods of each new session. */
export function observedStore(
  store: SimulatedStore,
  opened: (session: StoreSession) => void,
): EntityStore {
  return {
    name: store.name,
    simulation: store.simulation,
    addressOf: (cluster) => store.addressOf(cluster),
    records: (...args) => store.records(...args),
    clustersWith: (kind) => store.clustersWith(kind),
    retentionOf: (cluster, kind) => store.retentionOf(cluster, kind),
    leasesOf: (cluster) => store.leasesOf(cluster),
    open: async (cluster, clock) => {
      const session = await store.open(cluster, clock);
      opened(session);
      return session;
    },
  };
}
