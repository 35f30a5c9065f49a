import { OwnershipTable } from '../../../src/sharding/shards/ownership.ts';

export function tableOf(nodeIds: readonly string[], numShards: number, seed = ''): OwnershipTable {
  const table = new OwnershipTable(numShards, seed);
  for (const id of nodeIds) table.join(id);
  return table;
}
