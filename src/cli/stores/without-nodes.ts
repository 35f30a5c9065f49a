/** Runs a command on the store, when none of its nodes answers. */
import { ClusterError, ConnectError, type ConnectReason } from '../../errors.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { systemClock } from '../../system/clock.ts';
import type { BaseCall, Command } from '../call/call.ts';
import { StoreReader } from '../call/store-reader.ts';
import type { OpenStore } from './open-store.ts';

/** After any other failure a node runs, and the user has something to correct. */
const ABSENT: readonly ConnectReason[] = ['refused', 'timeout', 'unreachable'];

export class NoNodeError extends ClusterError {
  readonly code = 'NO_NODE';
  readonly hint =
    'Without the code of the nodes, states have their stored names, before any migration, and only the default `secretNames` are hidden.';
}

/** `failure`: of the attempt to join. It is thrown when the store cannot stand in. */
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
    // A kind has only messages before its first worker. Its feeds' names begin with `KIND/`.
    const rows = [...(await session.shards()), ...(await session.waitingKinds())];
    const kinds = [...new Set(rows.map(({ kind }) => kind.replace(/\/.*/s, '')))].sort();
    // The name of the cluster may be wrong.
    if (kinds.length === 0) throw failure;
    call.note(new NoNodeError(`no node answers, so this is read from ${opened.label}`));
    await command.fromStore({ ...call, session, reader: new StoreReader(session, kinds) });
  } finally {
    await session.close();
  }
}
