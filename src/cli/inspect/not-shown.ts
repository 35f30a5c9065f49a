/**
 * Explains why `show` cannot get an entity from the nodes. The entity may still be in the store, or
 * its creation may wait in the inbox.
 */
import { checkKey } from '../../durable/entity/kind/checked-strings.ts';
import { readOf } from '../../durable/entity/kind/read-of.ts';
import { isCreationBody } from '../../durable/record/message.ts';
import type { StoreSession } from '../../durable/store/entity-store.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { quoted } from '../../support/shell.ts';
import { systemClock } from '../../system/clock.ts';
import type { Call } from '../call/call.ts';
import { NotFoundError } from '../terminal/failures.ts';

interface Wanted {
  readonly kind: string;
  readonly key: string;
  readonly hasWorker: boolean;
}

/** Undefined if the store has neither a record nor a message for the key. */
export async function waitingError(session: StoreSession, { kind, key, hasWorker }: Wanted) {
  const { body, inbox } = await session.read({ ...readOf(kind, checkKey(key)), inbox: 1 });
  const id = `${kind}/${key}`;
  const start = `No node serves the kind ${kind}. Start one that does.`;
  if (body && !hasWorker) {
    const hint = `${start} See its state with: chartmesh ls entities ${quoted(kind)}`;
    return new NotFoundError(`${id} is in the store, but has no worker`, hint);
  }
  const [first] = inbox;
  if (!first) return undefined;
  const subject = first.body && isCreationBody(first.body) ? id : `a message for ${id}`;
  const hint = hasWorker ? 'If this persists, run `chartmesh doctor`.' : start;
  return new NotFoundError(`${subject} waits in the inbox for a worker`, hint);
}

/** Like `waitingError`, for the store of `--store`. Undefined without that option. */
export async function waitingErrorOf({ entityStore, flags }: Call, wanted: Wanted) {
  const name = flags['cluster-name'] ?? CLUSTER_DEFAULTS.CLUSTER_NAME;
  const session = await entityStore?.open(name, systemClock, { mustExist: true });
  return session && waitingError(session, wanted).finally(() => session.close());
}
