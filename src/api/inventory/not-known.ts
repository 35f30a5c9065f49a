import { ClusterError } from '../../errors.ts';
import type { NodeId } from '../../membership/node-id.ts';

/** No node has the instance, but some nodes or stores have not answered. */
export class NotKnownError extends ClusterError {
  readonly code = 'NOT_KNOWN';
  readonly hint = 'Try again, or run `chartmesh doctor` for the reason.';
  /** The nodes without an answer. */
  readonly nodes: readonly NodeId[];

  /** `stores`: the machines whose store has not answered. */
  constructor(key: string, nodes: readonly NodeId[], stores: readonly string[] = []) {
    const silent = [...nodes, ...stores.map((machine) => `the store of ${machine}`)];
    super(`cannot determine whether ${key} exists: no answer from ${silent.join(', ')}`);
    this.nodes = nodes;
  }
}
