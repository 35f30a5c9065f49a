/**
 * Carries the packets that nodes send each other when the option `links` routes their traffic
 * through the store. A packet is a row of an unlogged table. NOTIFY carries no data, and only wakes
 * the receiver.
 */
import { StoreError, StoreSetupError } from '../../../errors/stores.ts';
import { DURABLE } from '../../../limits/durable.ts';
import { STORE_LINKS } from '../../../limits.ts';
import type { Clock, Exchange, Mailbox, Parcel } from '../../../ports.ts';
import { bytesArray, textArray } from './binary-array.ts';
import type { Connections } from './connections.ts';
import { stateOf } from './failure.ts';
import { LINKS_SCHEMA } from './links-schema.ts';
import { NOW } from './sql.ts';

const FILE = 'node_modules/chartmesh/sql/postgres-links.sql';

/**
 * Sends packets, notifies their receivers, and receives this process's packets, in one round trip.
 * The commit does not wait for the disk. NOTIFY makes the commit take a server-wide lock, and the
 * lock timeout bounds the wait for that lock.
 *
 * Only packets sent since $2 are received. $2 is a time shortly before the previous run of this
 * statement, so the index scan skips older, deleted rows that vacuum has not yet removed. A serial
 * id could not serve as that bound, because a row with a lower id can commit later.
 */
const EXCHANGE = `
with sent as (
  insert into chartmesh_packet (box, at, body)
  select box, ${NOW}, body from unnest($3::text[], $4::bytea[]) given (box, body) returning box
), taken as (
  delete from chartmesh_packet where box = $1 and at >= $2::bigint returning body
)
select ${NOW}, (select string_agg(encode(body, 'base64'), ',') from taken),
  (select count(pg_notify('chartmesh_' || box, '')) from sent where $5::boolean),
  set_config('synchronous_commit', 'off', true),
  set_config('lock_timeout', '${STORE_LINKS.notifyWaitMs}', true)`;

/** Deletes old packets that no receiver has taken. */
const SWEEP = `
delete from chartmesh_packet where ctid = any (array(
  select ctid from chartmesh_packet where abs(${NOW} - at) > ${STORE_LINKS.keptMs}
  for update skip locked))`;

const FIND = `select from pg_class where relname = 'chartmesh_packet' and pg_table_is_visible(oid)`;

const LOCK_TIMEOUT = '55P03';
const NOTIFY_QUEUE_FULL = '54000';
const NOT_PERMITTED = '42501';

export class PostgresMailbox implements Mailbox {
  readonly #connections: Connections;
  readonly #clock: Clock;
  /** When this process last sent and received packets (`exchange`), by the server's clock. */
  #readAt = 0;
  /**
   * When to next delete the old packets that no receiver has taken. Only nodes do that, so the time
   * stays infinite on a guest (a client of the cluster).
   */
  #sweepAtMs = Number.POSITIVE_INFINITY;
  #notifyFromMs = Number.NEGATIVE_INFINITY;

  /**
   * `connections` is a pool of one connection, which is shared with the queries for node discovery.
   */
  constructor(connections: Connections, clock: Clock) {
    this.#connections = connections;
    this.#clock = clock;
  }

  /**
   * Whether this process can rely on NOTIFY to learn of new packets. This is false for a while
   * after one of its own NOTIFY calls has failed. The causes of such a failure are server-wide, so
   * the processes that send to this one probably cannot notify it either.
   */
  get isNotified(): boolean {
    return this.#connections.isListening === true && this.#clock.now() >= this.#notifyFromMs;
  }

  /**
   * Creates the table `chartmesh_packet`, through which nodes send each other their traffic, if it
   * is missing. Then checks that the table is usable.
   *
   * @throws StoreError, StoreSetupError
   */
  async prepare(): Promise<void> {
    const isMissing = (await this.#connections.run(FIND, [], DURABLE.slowStatementMs)).length === 0;
    try {
      if (isMissing) await this.#createTable();
      // Send a test packet, so that missing rights or policies fail now. `SWEEP` deletes it later.
      await this.#run('', [{ to: '', body: new Uint8Array() }], false);
    } catch (error) {
      throw stateIn(error) === NOT_PERMITTED ? notPermitted(isMissing, error) : error;
    }
    this.#sweepAtMs = this.#clock.now();
  }

  async exchange({ uid, parcels, notified }: Exchange): Promise<readonly Uint8Array[]> {
    const connections = this.#connections;
    if (connections.isListening === null) await connections.listen(`chartmesh_${uid}`, notified);
    const nowMs = this.#clock.now();
    if (nowMs >= this.#sweepAtMs) {
      this.#sweepAtMs = nowMs + STORE_LINKS.keptMs;
      await connections.run(SWEEP, []);
    }
    try {
      return await this.#run(uid, parcels, nowMs >= this.#notifyFromMs);
    } catch (error) {
      const state = stateIn(error);
      if (state !== LOCK_TIMEOUT && state !== NOTIFY_QUEUE_FULL) throw error;
      // NOTIFY has failed, because another application holds its server-wide lock or has let its
      // queue fill up. Do without NOTIFY for a while. The statement was rolled back, so repeating
      // it loses nothing.
      this.#notifyFromMs = this.#clock.now() + STORE_LINKS.withoutNotifyMs;
      return this.#run(uid, parcels, false);
    }
  }

  async #run(uid: string, parcels: readonly Parcel[], notifies: boolean) {
    const { exchangeTimeoutMs } = STORE_LINKS;
    const values = [
      uid,
      `${this.#readAt - exchangeTimeoutMs}`,
      textArray(parcels.map(({ to }) => to)),
      bytesArray(parcels.map(({ body }) => body)),
      `${notifies}`,
    ];
    const [[at, bodies] = []] = await this.#connections.run(
      EXCHANGE,
      values,
      exchangeTimeoutMs,
      true,
    );
    this.#readAt = Number(at);
    return bodies ? bodies.split(',').map((body) => Buffer.from(body, 'base64')) : [];
  }

  async #createTable(): Promise<void> {
    const clock = this.#clock;
    for (const untilMs = clock.now() + DURABLE.openTimeoutMs; ;) {
      try {
        return await this.#connections.script(LINKS_SCHEMA);
      } catch (error) {
        if (stateIn(error) !== LOCK_TIMEOUT || clock.now() >= untilMs) throw error;
        await new Promise<void>(
          (resolve) => void clock.setTimeout(resolve, DURABLE.upgradePauseMs),
        );
      }
    }
  }
}

function stateIn(error: unknown): string | null {
  return StoreError.is(error) ? stateOf(error.cause) : null;
}

function notPermitted(wasMissing: boolean, cause: unknown): StoreSetupError {
  const problem = `the option links needs the table chartmesh_packet, and the database user may not ${wasMissing ? 'create' : 'use'} it`;
  const hint = wasMissing
    ? `Run \`psql -f ${FILE}\` once, as the owner of the tables and with their schema as the search_path.`
    : 'Grant select, insert, update and delete on it, and add a policy if it has row-level security.';
  return new StoreSetupError('postgres', 'tables', problem, hint, { cause });
}
