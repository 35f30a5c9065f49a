/** Scans all records of a kind. Works on tables of any format, and does not modify the file. */
import { unusedStore } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import type { Clock } from '../../../ports.ts';
import { clustersWithSql } from '../clusters-sql.ts';
import type { ScannedRecord } from '../entity-store.ts';
import { fieldsIn } from '../search.ts';
import type { Dialect } from '../search-sql.ts';
import { unfinishedKeysOf } from '../unfinished.ts';
import type { Connection } from './connection.ts';
import { hasTable } from './schema.ts';
import { statementOf } from './sqlite-searches.ts';
import { Transactions } from './transactions.ts';

interface Row extends Pick<ScannedRecord, 'key' | 'body'> {
  readonly fields: string | null;
  readonly halted: string | null;
}

const pageWhere = (keys: string) => `
from chartmesh_entity where cluster = :cluster and kind = :kind and ${keys} and body is not null
order by key limit :limit`;

const AFTER = pageWhere('key > :after');
const AMONG = pageWhere('key in (select value from json_each(:keys) where value > :after)');

/**
 * Yields the records in pages. Each page is read in its own transaction, because a long read would
 * make the write-ahead log grow.
 */
export async function* recordsIn(
  connection: Connection,
  name: { readonly cluster: string; readonly kind: string },
  clock: Clock,
  skipsFinished = false,
) {
  const transactions = new Transactions(connection, clock);
  const read = <T>(work: () => T) =>
    transactions.whenFree(() => transactions.run('begin', work), DURABLE.openTimeoutMs);
  // Storage format 2 has added the columns `fields` and `status` together with the table
  // `chartmesh_store`, so a file without that table lacks them.
  const isUpToDate = () => hasTable(connection, 'chartmesh_store');
  const pageAfter = (after: string, keys: readonly string[] | null): readonly ScannedRecord[] => {
    const from = keys ? AMONG : AFTER;
    const among = keys && { keys: JSON.stringify(keys) };
    const values = { ...name, ...among, after, limit: DURABLE.scanRecords };
    const sizes = connection.all<{ size: number }>(`select length(body) as size ${from}`, values);
    let [limit, bytes] = [0, 0];
    for (; limit < sizes.length && bytes < DURABLE.scanBytes; limit += 1) {
      bytes += sizes[limit]?.size ?? 0;
    }
    const column = isUpToDate() ? 'fields' : 'null as fields';
    const rows = connection.all<Row>(`select key, body, halted, ${column} ${from}`, {
      ...values,
      limit,
    });
    return rows.map(({ key, body, fields, halted }) => ({
      key,
      body,
      ...fieldsIn(fields),
      ...(halted !== null && { isHalted: true }),
    }));
  };
  const isUsed = () => hasTable(connection, 'chartmesh_entity');
  if (!(await transactions.whenFree(isUsed, DURABLE.openTimeoutMs))) {
    throw unusedStore('sqlite', 'chartmesh_entity');
  }
  const query = <Found>(build: (to: Dialect) => string) => {
    const [text, values] = statementOf(build);
    return read(() => connection.all<Found>(text, { ...values, cluster: name.cluster }));
  };
  const keysOf = async (build: (to: Dialect) => string) =>
    (await query<{ key: string }>(build)).map(({ key }) => key);
  const groups =
    skipsFinished && (await read(isUpToDate))
      ? unfinishedKeysOf(name.kind, { ends: query, keys: keysOf })
      : [null];
  for await (const keys of groups) {
    for (let after = ''; after !== keys?.at(-1);) {
      const page = await read(() => pageAfter(after, keys));
      const last = page.at(-1);
      if (last === undefined) break;
      after = last.key;
      yield page;
    }
  }
}

export function clustersIn(connection: Connection, kind: string): readonly string[] {
  const rows = connection.all<{ name: string }>(clustersWithSql(':kind'), { kind });
  return rows.map(({ name }) => name);
}
