/**
 * Detects two mistakes that an operator can make when moving the tables to another server or
 * schema:
 * - The inbox's id sequence was not copied, so new messages get ids that are too low.
 * - The trigger function of `chartmesh_shard` has stayed in the old schema.
 */
import { StoreError, StoreSetupError } from '../../../errors/stores.ts';
import { fieldsOf } from '../../../fields.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { warnProcess } from '../../../system/output.ts';
import { type Connections, quoted } from './connections.ts';
import { failure, failureOf, stateOf } from './failure.ts';

/**
 * Reads the highest id of a waiting message, and the name of the sequence that generates the ids.
 */
const HIGHEST_ID = `
select id, pg_get_serial_sequence('chartmesh_inbox', 'id') from chartmesh_inbox
order by id desc limit 1`;

/**
 * Builds a script that inserts an inbox row to get the next id, and rolls the insert back. The
 * script returns a row only if that id is higher than `highest`. Reading the sequence directly
 * would need a privilege that the nodes' role lacks.
 */
const drawId = (table: string, highest: string) => `
begin;
set local statement_timeout = ${DURABLE.slowStatementMs};
with drawn as (
  insert into ${table} (cluster, kind, key, body) values ('', '', 'probe', '')
  on conflict do nothing returning id
) select from drawn where id > ${BigInt(highest)};
rollback`;

/**
 * The SQLSTATEs for a role or connection that may not insert. The check of the inbox's id sequence
 * is then skipped: a node that inserts no messages cannot put them out of order.
 */
const CANNOT_INSERT = ['42501', '25006'];

/**
 * Checks that the inbox's id sequence is ahead of all waiting messages. Logical replication copies
 * rows but no sequence. New messages would then get lower ids than those that wait, and overtake
 * them.
 *
 * @throws StoreError, StoreSetupError
 */
export async function checkSequence(connections: Connections, schema: string): Promise<void> {
  const table = `${quoted(schema)}.chartmesh_inbox`;
  try {
    const rows = await connections.run(HIGHEST_ID, [], DURABLE.slowStatementMs);
    const [[highest, sequence] = []] = rows;
    if (!highest || (await drawsHigherId(connections, table, highest))) return;
    throw new StoreSetupError(
      'postgres',
      'sequence',
      `the sequence ${sequence} is behind the waiting messages, so new ones would overtake them`,
      'Logical replication does not copy sequences. Run as the owner of the tables: select ' +
        `setval(pg_get_serial_sequence(tableoid::regclass::text, 'id'), id) from ${table} ` +
        'order by id desc limit 1',
    );
  } catch (error) {
    if (!StoreError.is(error) || !CANNOT_INSERT.includes(stateOf(error.cause) ?? '')) throw error;
  }
}

async function drawsHigherId(connections: Connections, table: string, highest: string) {
  const connection = await connections.checkOut();
  try {
    const text = drawId(table, highest);
    const results = await connection.query(
      { text },
      DURABLE.slowStatementMs + DURABLE.statementTimeoutMs,
    );
    connection.release(true);
    return [results].flat().some(({ rows }) => rows.length > 0);
  } catch (error) {
    connection.release(false);
    throw StoreError.is(error) ? error : failureOf(error);
  }
}

const BEHIND = 'the sequence of chartmesh_inbox is behind the waiting messages';

/**
 * Builds a query that raises an error if the inbox's id sequence has fallen behind, since new
 * messages would then overtake those that wait. Append it to a statement that inserts messages in
 * the CTE named by `inserted`. It fails if a waiting message has a higher id than the new ones, and
 * otherwise returns no row. `checkSequence` makes the same check when the store opens. This query
 * protects nodes that keep running while an operator moves the tables to another server.
 *
 * Concurrent inserts with higher ids cause no failure: the statement took its snapshot before it
 * got its ids, so it does not see them. The error comes from an invalid cast, since plain SQL has
 * no other way to raise one.
 */
export function failIfOvertaking(inserted: string): string {
  return `select ('${BEHIND} ' || id)::bigint from chartmesh_inbox
    where id > (select max(id) from ${inserted}) order by id limit 1`;
}

/**
 * Rethrows the error of a write. If the inbox's id sequence has fallen behind the existing rows, it
 * throws an error that says so instead. The original error, a duplicate key or an invalid cast,
 * would suggest that the entity's values are at fault.
 */
export function rethrowSequenceFailure(error: unknown): never {
  const { constraint, message } = fieldsOf(fieldsOf(error).cause);
  if (constraint !== 'chartmesh_inbox_pkey' && !String(message).includes(BEHIND)) throw error;
  throw failure(
    'failed',
    'undone',
    `${BEHIND}, as after logical replication: advance it with setval`,
  );
}

const STRAY_FUNCTION = `
select p.pronamespace::regnamespace::text || '.' || p.proname from pg_trigger t
join pg_class c on c.oid = t.tgrelid join pg_proc p on p.oid = t.tgfoid
where t.tgrelid = to_regclass('chartmesh_shard') and t.tgname = 'chartmesh_format_2'
  and p.pronamespace <> c.relnamespace`;

/**
 * Warns if the trigger function of `chartmesh_shard` is in another schema than the tables. A dump
 * of the tables' schema would lack it, and could not be restored.
 *
 * @throws StoreError
 */
export async function warnOfStrayFunction(connections: Connections, schema: string): Promise<void> {
  const [[name] = []] = await connections.run(STRAY_FUNCTION, [], DURABLE.slowStatementMs);
  if (!name) return;
  warnProcess(
    `A dump of the schema ${quoted(schema)} cannot be restored, because the function ${name} has ` +
      `not moved with the tables. Run: alter function ${name} set schema ${quoted(schema)}`,
    'CHARTMESH_STORE_FUNCTION',
  );
}
