/** Scans all records of a kind. Works on tables of any format, and needs only `select` rights. */
import { unusedStore } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { clustersWithSql } from '../clusters-sql.ts';
import type { ScannedRecord } from '../entity-store.ts';
import { fieldsIn } from '../search.ts';
import type { Dialect } from '../search-sql.ts';
import { timeoutForSizeMs } from '../storable.ts';
import { unfinishedKeysOf } from '../unfinished.ts';
import { textArray } from './binary-array.ts';
import type { Connections } from './connections.ts';
import { stateEndsOf, statementOf } from './searches.ts';
import { entityOf } from './sql.ts';
import { checkUsable, find } from './tables.ts';

/**
 * Builds the query for one page of records. Each page is a separate statement, so that no
 * long-lived snapshot blocks vacuum.
 */
const pageWith = (fields: string, from: string) => `
select key, encode(body, 'base64'), fields, halted from (
  select *, sum(length(body)) over (order by key) - length(body) before from (
    select key, body, ${fields} fields, halted is not null halted
    from ${from} and key > $3 and body is not null
    order by key limit ${DURABLE.scanRecords}
  ) e
) e where before < ${DURABLE.scanBytes} order by key`;

const ALL = 'chartmesh_entity where cluster = $1 and kind = $2';
const AMONG = `unnest($4::text[]) k cross join lateral (${entityOf('*', '$2', 'k')}) e where true`;

const LIMIT_MS = timeoutForSizeMs(DURABLE.maxBodyBytes, 0);

/**
 * Yields the records in pages, then closes the connections.
 *
 * @throws StoreError, StoreSetupError
 */
export async function* recordsIn(
  connections: Connections,
  cluster: string,
  kind: string,
  skipsFinished = false,
) {
  try {
    const tables = await find(connections);
    if (tables === null) throw unusedStore('postgres', 'chartmesh_entity');
    await checkUsable(connections);
    // Tables of format 1 have neither `fields` nor `status`.
    const fields = tables.isUpToDate ? 'fields' : 'null';
    const groups = skipsFinished && tables.isUpToDate ? keysIn(connections, cluster, kind) : [null];
    for await (const keys of groups) {
      const statement = pageWith(fields, keys ? AMONG : ALL);
      for (let after = ''; after !== keys?.at(-1);) {
        const values = [cluster, kind, after, ...(keys ? [textArray(keys)] : [])];
        const rows = await connections.run(statement, values, LIMIT_MS);
        const page: readonly ScannedRecord[] = rows.map(([key, body, stored, halted]) => ({
          key: key ?? '',
          body: Buffer.from(body ?? '', 'base64'),
          ...fieldsIn(stored),
          ...(halted === 't' && { isHalted: true }),
        }));
        const last = page.at(-1);
        if (last === undefined) break;
        after = last.key;
        yield page;
      }
    }
  } finally {
    await connections.close();
  }
}

function keysIn(connections: Connections, cluster: string, kind: string) {
  const run = (build: (to: Dialect) => string) =>
    connections.run(...statementOf(cluster, build), LIMIT_MS);
  return unfinishedKeysOf(kind, {
    ends: async (build) => (await run(build)).map(stateEndsOf),
    keys: async (build) => (await run(build)).map(([key]) => key ?? ''),
  });
}

/**
 * Lists the clusters that have records of the kind, then closes the connections.
 *
 * @throws StoreError
 */
export async function clustersIn(connections: Connections, kind: string) {
  try {
    const rows = await connections.run(clustersWithSql('$1'), [kind], LIMIT_MS);
    return rows.map(([name]) => name ?? '');
  } finally {
    await connections.close();
  }
}
