/** `adopt`: gives a store, usually a copy, to the nodes of another environment. */
import { environmentFault } from '../../api/config/config-schema.ts';
import { preview } from '../../errors.ts';
import { CLUSTER_DEFAULTS } from '../../limits.ts';
import { systemClock } from '../../system/clock.ts';
import type { StoreCommand } from '../call/call.ts';
import { confirm } from '../call/confirm.ts';
import { NotFoundError, UsageError } from '../terminal/failures.ts';
import { openStore } from './open-store.ts';

export const adopt: StoreCommand = {
  takes: ['ENVIRONMENT'],
  optional: 1,
  onStore: async (call) => {
    if (!call.store) throw new UsageError('name the store with --store, or in CHARTMESH_STORE');
    const environment = call.target || null;
    const fault = environment && environmentFault(environment);
    if (fault) throw new UsageError(`ENVIRONMENT ${fault}`);
    const cluster = call.flags['cluster-name'] ?? CLUSTER_DEFAULTS.CLUSTER_NAME;
    await using opened = await openStore(call.store);
    const { store, label } = opened;
    const session = await store.open(cluster, systemClock, { mustExist: true });
    const shards = await session.shards().finally(() => session.close());
    if (shards.length === 0) {
      const hint = 'Check --store and --cluster-name.';
      call.warn(new NotFoundError(`${label} has no kind of the cluster ${preview(cluster)}`, hint));
    }
    const owner = environment ? `the environment ${preview(environment)}` : 'no environment';
    const nodes = environment ? 'Its nodes' : 'Any node';
    await confirm(call, [
      `${label} will belong to ${owner}.`,
      `${nodes} will then run the due delays, waiting messages and unfinished steps in it, even without a secret.`,
    ]);
    const options = { mustExist: true, environment, adopts: true };
    await (await store.open(cluster, systemClock, options)).close();
    call.printer.say([`${label} belongs to ${owner}`], { store: label, cluster, environment });
    return 0;
  },
};
