/** Detects a kind that was given its own store while its entities remain in the cluster's store. */
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../ports.ts';
import type { EntityStore } from '../store/entity-store.ts';

/**
 * Whether the cluster's store still has entities of a kind that now uses its own store. Both stores
 * must have been opened.
 *
 * @throws StoreError, StoreSetupError
 */
export async function hasLeftEntities(
  stores: { readonly own: EntityStore; readonly ofCluster: EntityStore | null },
  cluster: string,
  kind: string,
  clock: Clock,
): Promise<boolean> {
  const { own, ofCluster } = stores;
  if (ofCluster === null) return false;
  // Two store objects may point to the same database tables, so compare their addresses.
  const [here, there] = [own.addressOf(cluster), ofCluster.addressOf(cluster)];
  if (!here || !there || isDeepStrictEqual(here, there)) return false;
  for await (const page of ofCluster.records(cluster, kind, clock)) {
    if (page.length > 0) return true;
  }
  return false;
}
