/** Posts from plain SQL: to a cluster with shards, to misspelt clusters, and to another kind. */
export const STRAY_POSTS = `
insert into chartmesh_shard (cluster, kind, shard) values ('staging', 'orders', 0);
insert into chartmesh_inbox (cluster, kind, key, at, event) values
  ('staging', 'orders', 'a', 1, '{"type":"pay"}'),
  ('Shop', 'orders', 'b', 2, '{"type":"pay"}'),
  ('web', 'orders', 'c', 3, '{"type":"pay"}'),
  ('web', 'carts', 'd', 1, '{"type":"pay"}')`;

export const LATE_POSTS = {
  kind: 'orders',
  dueBefore: 0,
  sentBefore: 9,
  maxRows: 9,
  maxMessages: 9,
  maxGroups: 9,
};
