import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { bundle, edit } from '../../harness/bundle.mjs';

// Each machine is a kind with one key, so nearly all time would go into moving empty shards.
const ONE_SHARD = [
  edit('src/limits/rooms.ts', 'shards: 64,', 'shards: 1,'),
  edit('src/limits/durable.ts', 'shards: 256,', 'shards: 1,'),
];

/** Loads compare.ts with one shard for each kind. Call it in the root of the repository. */
export async function loadComparison() {
  const file = `.tmp/moves-${randomUUID()}.mjs`;
  await bundle(file, ONE_SHARD, 'campaigns/moves/compare.ts');
  return import(pathToFileURL(file).href).finally(() => rmSync(file));
}
