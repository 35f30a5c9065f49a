/**
 * Refuses an application's wrapper of a store that does not forward every method. It would
 * otherwise fail much later, when a feature first needs a missing one.
 */
import { StoreSetupError } from '../../errors/stores.ts';
import type { Clock, ClusterStore, OpenOptions } from '../../ports.ts';
import type { EntityStore, StoreSession } from './entity-store.ts';
import { OPERATION_NAMES } from './operations.ts';

const OF_STORE = ['addressOf', 'records', 'clustersWith', 'retentionOf', 'leasesOf'];
const OF_SESSION = [...OPERATION_NAMES, 'beginFeed', 'close'];
const HINT =
  'Pass the result of postgresStore(), sqliteStore() or memoryStore(). If you wrap a store, use a Proxy that forwards every method, both of the store and of the sessions that its open() returns.';

/** Lower layers know a store only as a `ClusterStore`. @throws StoreSetupError */
export function asEntityStore(store: ClusterStore): EntityStore {
  checkMethods(store, store, OF_STORE, 'it lacks');
  return store as EntityStore;
}

/** Opens a session, and checks its methods. @throws StoreError, StoreSetupError */
export async function openSession(
  store: EntityStore,
  cluster: string,
  clock: Clock,
  options?: OpenOptions,
): Promise<StoreSession> {
  const session = await store.open(cluster, clock, options);
  const isMovable = store.addressOf(cluster)?.store !== 'memory';
  try {
    const names = isMovable ? [...OF_SESSION, 'moveMarks'] : OF_SESSION;
    checkMethods(store, session, names, 'its sessions lack');
  } catch (error) {
    await session.close?.();
    throw error;
  }
  return session;
}

function checkMethods(store: ClusterStore, of: object, names: readonly string[], subject: string) {
  const missing = names.filter((name) => typeof Reflect.get(of, name) !== 'function');
  if (missing.length === 0) return;
  throw new StoreSetupError(store.name, 'invalid', `${subject} ${missing.join(', ')}`, HINT);
}
