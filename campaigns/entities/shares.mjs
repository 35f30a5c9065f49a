// The first node of a cluster claims all shards, and then gives most of them away. A campaign that
// counts moves has to wait for that.
import { timeNow } from '../../harness/fleet.mjs';
import { pause } from './service.mjs';

/** The longest wait until the last node has its share of the shards. */
const LIMIT_MS = 10_000;

/**
 * Resolves to the difference between the most and the fewest shards of a node, for the worst kind.
 */
export async function untilEven(client, nodes) {
  const until = timeNow() + LIMIT_MS;
  for (;;) {
    const { rows } = await client.query(`select max(most - fewest)::int as worst from (
      select max(held) as most,
        case when count(*) < ${nodes.length} then 0 else min(held) end as fewest from (
        select kind, life, count(*) as held from chartmesh_shard group by kind, life
      ) shares group by kind) kinds`);
    if (rows[0].worst <= 1 || timeNow() >= until) return rows[0].worst;
    await pause(100);
  }
}
