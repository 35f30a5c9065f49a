/** Reads the kinds that no node serves from the store, while other nodes answer. */
import { unservedIn } from '../../durable/admin/unserved.ts';
import { ClusterError } from '../../errors.ts';
import type { Unserved } from '../../inventory/stored.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { InventoryReader } from '../../operations/inventory/reader.ts';
import { silentIn } from '../../operations/inventory/totals.ts';
import { systemClock } from '../../system/clock.ts';
import type { Call } from '../call/call.ts';
import { isServed } from '../call/kind-names.ts';
import type { Reader } from '../call/reader.ts';
import { StoreReader } from '../call/store-reader.ts';

export interface UnservedKinds {
  readonly kinds: readonly Unserved[];
  readonly reader: Reader;
}

class StoreUnreadError extends ClusterError {
  readonly code = 'STORE_UNREAD';
  readonly hint = 'Check that the store is up, and that this database role may read its tables.';
}

/** Runs `work`, and passes it the unserved kinds among those of the call, if any. */
export async function withUnserved(
  { entityStore, guest, kind, flags, options, note }: Call,
  work: (unserved?: UnservedKinds) => Promise<void>,
): Promise<void> {
  if (!entityStore) return work();
  const ofNodes = new InventoryReader(guest);
  const { nodes, machines } = await ofNodes.running(options);
  // A node that did not answer may serve any kind, so none can be called unserved.
  if (silentIn(nodes).length > 0 || isServed(machines, kind)) return work();
  const failed = (cause: unknown) =>
    void note(new StoreUnreadError('kinds that no node serves may be missing', { cause }));
  const name = flags['cluster-name'] ?? CLUSTER_DEFAULTS.CLUSTER_NAME;
  const session = await entityStore.open(name, systemClock, { mustExist: true }).catch(failed);
  if (!session) return work();
  try {
    const all = await unservedIn(session, (each) => isServed(machines, each)).catch(failed);
    const kinds = (all ?? []).filter((each) => kind === '' || each.kind === kind);
    const secretNames = (await ofNodes.secretNames(options)).flat();
    const reader = new StoreReader(session, kinds.map((each) => each.kind).sort(), secretNames);
    await work(kinds.length > 0 ? { kinds, reader } : undefined);
  } finally {
    await session.close();
  }
}
