/** Runs a command on the store, when none of its nodes answers. */
import { ClusterError, ConnectError, type ConnectReason } from '../../errors.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall, Command } from '../call/call.ts';
import { StoreReader } from '../call/store-reader.ts';
import type { OpenStore } from './open-store.ts';

/**
 * The connection errors that suggest that no node runs. Any other error means that one does, and
 * that the user has to correct an option.
 */
const ABSENT: readonly ConnectReason[] = ['refused', 'timeout', 'unreachable'];

export class NoNodeError extends ClusterError {
  readonly code = 'NO_NODE';
  readonly hint =
    'Without the code of the nodes, states have their stored names, before any migration, and only the default `secretNames` are hidden.';
}

/**
 * `failure` is the error of the attempt to join the cluster. It is rethrown if the command cannot
 * run on the store instead.
 */
export async function withoutNodes(
  command: Command,
  call: BaseCall,
  opened: OpenStore | undefined,
  failure: unknown,
): Promise<void> {
  const isAbsent = failure instanceof ConnectError && ABSENT.includes(failure.reason);
  if (!isAbsent || !opened) throw failure;
  if (await command.withoutNodes?.({ ...call, entityStore: opened.store })) return;
  if (!command.fromStore) throw failure;
  const name = call.flags['cluster-name'] ?? CLUSTER_DEFAULTS.CLUSTER_NAME;
  const session = await opened.store.open(name, systemClock, { mustExist: true });
  try {
    // Before its first worker starts, a kind has messages but no shards. Queues named `KIND/FEED`
    // count for their kind.
    const rows = [...(await session.shards()), ...(await session.waitingKinds())];
    const kinds = [...new Set(rows.map(({ kind }) => kind.replace(/\/.*/s, '')))].sort();
    // The store has no kinds of this cluster, perhaps because its name is wrong, so report the
    // original failure.
    if (kinds.length === 0) throw failure;
    call.note(new NoNodeError(`no node answers, so this is read from ${opened.label}`));
    await command.fromStore({ ...call, session, reader: new StoreReader(session, kinds) });
  } finally {
    await session.close();
  }
}
