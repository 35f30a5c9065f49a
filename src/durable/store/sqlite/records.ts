/** Scans all records of a kind. Works on tables of any format, and does not modify the file. */
import { unusedStore } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { Clock } from '../../../ports.ts';
import { clustersWithSql } from '../clusters-sql.ts';
import type { ScannedRecord } from '../entity-store.ts';
import { fieldsIn } from '../search.ts';
import type { Connection } from './connection.ts';
import { hasTable } from './schema.ts';
import { Transactions } from './transactions.ts';

type Row = Omit<ScannedRecord, 'fields'> & { readonly fields: string | null };

const AFTER = `
from chartmesh_entity where cluster = :cluster and kind = :kind and key > :after
  and body is not null
order by key limit :limit`;

/**
 * Yields the records in pages. Each page is read in its own transaction, because a long read would
 * make the write-ahead log grow.
 */
export async function* recordsIn(
  connection: Connection,
  name: { readonly cluster: string; readonly kind: string },
  clock: Clock,
) {
  const transactions = new Transactions(connection, clock);
  const pageAfter = (after: string): readonly ScannedRecord[] => {
    const values = { ...name, after, limit: DURABLE.scanRecords };
    const sizes = connection.all<{ size: number }>(`select length(body) as size ${AFTER}`, values);
    let [limit, bytes] = [0, 0];
    for (; limit < sizes.length && bytes < DURABLE.scanBytes; limit += 1) {
      bytes += sizes[limit]?.size ?? 0;
    }
    // Storage format 2 has added the column `fields` together with the table `chartmesh_store`, so
    // a file without that table lacks the column.
    const column = hasTable(connection, 'chartmesh_store') ? 'fields' : 'null as fields';
    const rows = connection.all<Row>(`select key, body, ${column} ${AFTER}`, { ...values, limit });
    return rows.map(({ key, body, fields }) => ({ key, body, ...fieldsIn(fields) }));
  };
  const isUsed = () => hasTable(connection, 'chartmesh_entity');
  if (!(await transactions.whenFree(isUsed, DURABLE.openTimeoutMs))) {
    throw unusedStore('sqlite', 'chartmesh_entity');
  }
  for (let after = ''; ; ) {
    const read = () => transactions.run('begin', () => pageAfter(after));
    const page = await transactions.whenFree(read, DURABLE.openTimeoutMs);
    const last = page.at(-1);
    if (last === undefined) return;
    after = last.key;
    yield page;
  }
}

export function clustersIn(connection: Connection, kind: string, clock: Clock) {
  const read = () => connection.all<{ name: string }>(clustersWithSql(':kind'), { kind });
  const names = () => read().map(({ name }) => name);
  return new Transactions(connection, clock).whenFree(names, DURABLE.openTimeoutMs);
}
