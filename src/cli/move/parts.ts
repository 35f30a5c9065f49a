/** Which rows belong to a kind, and how they are read in pages of a bounded size. */
import { RETENTION_PREFIX } from '../../durable/store/retention-session.ts';
import { fieldsRowOf } from '../../durable/versions/gained-fields.ts';
import { translated } from '../copy/rows.ts';
import { PAGE_ROWS, rowsInPage, type SourceRow } from '../copy/source.ts';
import { conditionOf, type Database, orderOf, type Part, type Value } from './database.ts';

export interface Subject {
  readonly cluster: string;
  readonly kind: string;
}

export const INBOX = 'chartmesh_inbox';

/**
 * The waiting messages of a kind, or of one of its queues. The `where` condition lets the database
 * use the inbox's partial index.
 */
export const inboxOf = ({ cluster, kind }: Subject): Part => ({
  table: INBOX,
  fixed: { cluster, kind },
  order: ['key', 'id'],
  where: `key <> ''`,
});

/**
 * Lists all rows that only a node serving the kind adds or changes. That excludes the waiting
 * messages, the shards, and a batch that this database relays to the kind. `chartmesh_erase` is not
 * moved either, but emptied in the source.
 */
export async function partsIn(database: Database, subject: Subject): Promise<readonly Part[]> {
  const { cluster, kind } = subject;
  const of = (table: string, ...order: string[]) => ({ table, fixed: { cluster, kind }, order });
  const withQueues = async (part: Part) => {
    const queues = await queuesIn(database, subject, part);
    return queues.map((queue) => ({ ...part, fixed: { cluster, kind: queue } }));
  };
  const settings = of('chartmesh_history', 'born', 'revision');
  const receipts = of('chartmesh_once', 'key', 'id');
  return [
    of('chartmesh_entity', 'key'),
    of('chartmesh_field', 'field', 'value', 'key'),
    of('chartmesh_history', 'key', 'born', 'revision'),
    receipts,
    // The progress of backfills.
    ...(await withQueues(receipts)),
    of('chartmesh_dead', 'key', 'born', 'id'),
    ...(await withQueues(inboxOf(subject))),
    // The last batch from each other database, which may send that batch again.
    { ...of('chartmesh_relay', 'source'), where: `source <> ''` },
    // The retention of the history, and the retentions that the store remembers for the kind.
    { ...settings, fixed: { cluster, kind: '', key: kind } },
    { ...settings, fixed: { cluster, kind: '/', key: RETENTION_PREFIX + kind } },
    { ...settings, fixed: { cluster, kind: '/', key: RETENTION_PREFIX + fieldsRowOf(kind) } },
  ];
}

/** The feeds (`KIND/FEED`) and queues of deferred events (`KIND//TYPE`) in the part's table. */
async function queuesIn(database: Database, { cluster, kind }: Subject, part: Part) {
  const next = `select kind from ${part.table} where ${part.where ?? 'true'}
    and cluster = $1 and kind > $2 and kind < $3 order by kind, ${orderOf(part)} limit 1`;
  const queues: string[] = [];
  for (;;) {
    // `0` is the character after the slash.
    const range = [queues.at(-1) ?? `${kind}/`, `${kind}0`];
    const [row] = await database.read(() => database.query(next, cluster, ...range));
    if (row === undefined) return queues;
    queues.push(String(row.kind));
  }
}

/**
 * Reads the page of rows that follows the cursor `after`, which holds values for the leading
 * columns of `part.order`. The rows are returned in PostgreSQL's form.
 */
export function pageOf(database: Database, part: Part, after: readonly Value[] = []) {
  const { table, order } = part;
  const fixed = Object.values(part.fixed);
  const names = orderOf({ ...part, order: order.slice(0, after.length) });
  const marks = after.map((_, at) => `$${fixed.length + at + 1}`).join(', ');
  const later = after.length > 0 ? `and (${names}) > (${marks})` : '';
  const select = (what: string, limit: number) => {
    // Without the table's name, `order by` would sort by the selected expression of that name.
    const text = `select ${what} from ${table} where ${conditionOf(part)} ${later}
      order by ${order.map((name) => `${table}."${name}"`).join(', ')} limit ${limit}`;
    return database.query(text, ...fixed, ...after);
  };
  const columns = database.columnsOf(table).map((name) => ({
    name,
    ...database.columnSql(table, name),
  }));
  return database.read(async (): Promise<readonly SourceRow[]> => {
    const size = columns.map((each) => `coalesce(${each.size}, 0)`).join(' + ');
    const sizes = await select(`${size} as size`, PAGE_ROWS);
    const values = columns.map(({ name, value }) => `${value} as "${name}"`).join(', ');
    const rows = await select(values, rowsInPage(sizes.map((row) => Number(row.size))));
    return database.isPostgres ? rows : rows.map((row) => translated(table, row));
  });
}

export async function* pagesOf(database: Database, part: Part) {
  for (let after: readonly Value[] = []; ;) {
    const rows = await pageOf(database, part, after);
    const last = rows.at(-1);
    if (last === undefined) return;
    after = part.order.map((name) => last[name] ?? null);
    yield rows;
  }
}

/** Whether the part contains any row. Call it in a transaction. */
export async function hasRows(database: Database, part: Part): Promise<boolean> {
  const text = `select 1 as one from ${part.table} where ${conditionOf(part)}
    order by ${orderOf(part)} limit 1`;
  return (await database.query(text, ...Object.values(part.fixed))).length > 0;
}
