/**
 * Pauses or resumes a limit directly in the store, when no node lists it. As for `migrate`, only
 * the privileges of the database role restrict this.
 */
import { isLimitName } from '../../durable/machine/limit.ts';
import { changeStoredLimit } from '../../durable/permits/limit-queries.ts';
import type { StoreSession } from '../../durable/store/entity-store.ts';
import { StoreError } from '../../errors/stores.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { errorLine } from '../../redaction/error-redactor.ts';
import { systemClock } from '../../system/clock.ts';
import { systemRandom } from '../../system/random.ts';
import type { BaseCall, Call } from '../call/call.ts';
import { UsageError } from '../terminal/failures.ts';

/** Resolves to false without `--store`, or if no step has used the limit. */
export async function changeInStore(
  { entityStore, flags, target: name }: BaseCall & Pick<Call, 'entityStore'>,
  query: 'pause' | 'resume',
  args: object = {},
): Promise<boolean> {
  if (!entityStore || !isLimitName(name)) return false;
  const cluster = flags['cluster-name'] ?? CLUSTER_DEFAULTS.CLUSTER_NAME;
  let store: StoreSession | undefined;
  try {
    store = await entityStore.open(cluster, systemClock, { mustExist: true });
    if ((await store.readLimit(name)).tag === null) return false;
    await changeStoredLimit(
      query,
      { name, ...args },
      { store, clock: systemClock, random: systemRandom },
    );
    return true;
  } catch (error) {
    if (!(error instanceof StoreError)) throw error;
    throw new UsageError(
      `no node lists the limit ${name}, and changing it in the store has failed: ${errorLine(error)}`,
      'Check that this database role may write chartmesh_limit, and repeat the command.',
    );
  } finally {
    await store?.close();
  }
}
