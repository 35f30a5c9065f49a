/** Scans all records of a kind. Works on tables of any format, and needs only `select` rights. */
import { unusedStore } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { clustersWithSql } from '../clusters-sql.ts';
import type { ScannedRecord } from '../entity-store.ts';
import { fieldsIn } from '../search.ts';
import { timeoutForSizeMs } from '../storable.ts';
import type { Connections } from './connections.ts';
import { checkUsable, find } from './tables.ts';

/**
 * Builds the query for one page of records. Each page is a separate statement, so that no
 * long-lived snapshot blocks vacuum.
 */
const pageWith = (fields: string) => `
select key, encode(body, 'base64'), fields from (
  select *, sum(length(body)) over (order by key) - length(body) before from (
    select key, body, ${fields} fields from chartmesh_entity
    where cluster = $1 and kind = $2 and key > $3 and body is not null
    order by key limit ${DURABLE.scanRecords}
  ) e
) e where before < ${DURABLE.scanBytes} order by key`;

const LIMIT_MS = timeoutForSizeMs(DURABLE.maxBodyBytes, 0);

/**
 * Yields the records in pages, then closes the connections.
 *
 * @throws StoreError, StoreSetupError
 */
export async function* recordsIn(connections: Connections, cluster: string, kind: string) {
  try {
    const tables = await find(connections);
    if (tables === null) throw unusedStore('postgres', 'chartmesh_entity');
    // Tables of format 1 have no `fields` column.
    const statement = pageWith(tables.isUpToDate ? 'fields' : 'null');
    await checkUsable(connections);
    for (let after = ''; ; ) {
      const rows = await connections.run(statement, [cluster, kind, after], LIMIT_MS);
      const page: readonly ScannedRecord[] = rows.map(([key, body, fields]) => {
        return { key: key ?? '', body: Buffer.from(body ?? '', 'base64'), ...fieldsIn(fields) };
      });
      const last = page.at(-1);
      if (last === undefined) return;
      after = last.key;
      yield page;
    }
  } finally {
    await connections.close();
  }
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
