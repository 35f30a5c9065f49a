/** The shop's own tables, which share a database with its entities. */
import { DatabaseSync } from 'node:sqlite';
import {
  type EntityStore,
  type PostOptions,
  postgresStore,
  sqliteStore,
  type Transaction,
} from 'chartmesh/durable';
import type { OrderFact } from './order.ts';

const TABLES = `
create table if not exists payments (id text primary key, order_id text not null, ok integer not null);
create table if not exists invoices (
  order_id text primary key, customer text not null, cents integer not null,
  refunded_cents integer not null default 0
);`;

const INVOICES = 'select * from invoices order by order_id limit 1000';

export interface Payment {
  readonly id: string;
  readonly order: string;
  readonly ok: boolean;
}

export interface Database {
  readonly store: EntityStore;
  /** Commits the row of a new payment together with what `post` posts. */
  addPayment(payment: Payment, post: (tx: PostOptions['tx']) => Promise<void>): Promise<void>;
  invoices(): Promise<readonly unknown[]>;
  close(): Promise<void>;
}

/** `place` is a URL of PostgreSQL, or the path of a file. */
export async function openDatabase(place: string): Promise<Database> {
  return /^postgres(ql)?:/.test(place) ? openPostgres(place) : openSqlite(place);
}

/** The handler of a feed. Its `tx` also takes the step off the feed, so each fact counts once. */
export async function writeInvoice(
  { key, emitted }: { readonly key: string; readonly emitted: readonly OrderFact[] },
  tx: Transaction,
): Promise<void> {
  for (const fact of emitted) {
    if (fact.type === 'refunded') {
      const update = 'update invoices set refunded_cents = $1 where order_id = $2';
      await tx.query(update, [fact.cents, key]);
    } else {
      const insert = 'insert into invoices (order_id, customer, cents) values ($1, $2, $3)';
      await tx.query(insert, [key, fact.customer, fact.cents]);
    }
  }
}

async function openPostgres(connectionString: string): Promise<Database> {
  const { Pool } = await import('pg');
  const pool = new Pool({ connectionString, max: 5 });
  pool.on('error', (error) => console.error(error));
  // Processes that start together take turns.
  await pool.query(`select pg_advisory_xact_lock(1); ${TABLES}`);
  return {
    store: postgresStore(pool),
    async addPayment({ id, order, ok }, post) {
      const tx = await pool.connect();
      try {
        await tx.query('begin');
        const insert = 'insert into payments values ($1, $2, $3) on conflict do nothing';
        const { rowCount } = await tx.query(insert, [id, order, Number(ok)]);
        if (rowCount === 1) await post(tx);
        await tx.query('commit');
        tx.release();
      } catch (error) {
        // The end of the connection rolls back, also where a `rollback` would fail.
        tx.release(true);
        throw error;
      }
    },
    invoices: async () => (await pool.query(INVOICES)).rows,
    close: () => pool.end(),
  };
}

function openSqlite(file: string): Database {
  const database = new DatabaseSync(file, { timeout: 1_000 });
  database.exec(TABLES);
  const insert = database.prepare('insert into payments values (?, ?, ?) on conflict do nothing');
  return {
    store: sqliteStore(database),
    async addPayment({ id, order, ok }, post) {
      database.exec('begin immediate');
      try {
        // On SQLite, `post` writes before it returns. Do not await it inside the transaction,
        // because other requests share the connection.
        const posted = insert.run(id, order, Number(ok)).changes === 1 ? post(database) : undefined;
        database.exec('commit');
        return posted;
      } finally {
        if (database.isTransaction) database.exec('rollback');
      }
    },
    invoices: async () => database.prepare(INVOICES).all(),
    close: async () => database.close(),
  };
}
