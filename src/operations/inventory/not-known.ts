import { ClusterError } from '../../errors.ts';
import type { NodeId } from '../../membership/node-id.ts';

/** A result is uncertain, because some nodes or stores have not answered. */
export class NotKnownError extends ClusterError {
  readonly code = 'NOT_KNOWN';
  readonly hint = 'Try again, or run `chartmesh doctor` for the reason.';
  /** The nodes without an answer. */
  readonly nodes: readonly NodeId[];

  /**
   * `key` names the instance that no node has, and is null for a list. `stores` are the machines
   * whose store has not answered.
   */
  constructor(key: string | null, nodes: readonly NodeId[], stores: readonly string[] = []) {
    const silent = [...nodes, ...stores.map((machine) => `the store of ${machine}`)];
    const problem =
      key === null ? 'the list may be incomplete' : `cannot determine whether ${key} exists`;
    super(`${problem}: no answer from ${silent.join(', ')}`);
    this.nodes = nodes;
  }
}
