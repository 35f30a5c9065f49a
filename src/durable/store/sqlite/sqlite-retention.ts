/**
 * Reads and writes the rows that store each kind's retention settings: how long its finished
 * entities and its history are kept.
 */
import {
  RETENTION_PREFIX,
  type RetentionRow,
  type RetentionSwap,
  type StoredLease,
  type StoredRetentions,
} from '../retention-session.ts';
import type { Connection } from './connection.ts';
import { hasTable } from './schema.ts';
import { NOW } from './sql.ts';
import type { Statements } from './statements.ts';

const OWN_ROW = `chartmesh_history
  where cluster = :cluster and kind = '/' and key = '${RETENTION_PREFIX}' || :kind`;

const READ = `
select :kind as kind,
  coalesce((select at from ${OWN_ROW}), 0) as tag,
  (select cast(body as text) from ${OWN_ROW}) as body,
  (select at from chartmesh_history where cluster = :cluster and kind = '' and key = :kind)
    as historyMs,
  (select min(at) from chartmesh_history where cluster = :cluster and kind = :kind)
    as oldestEntryAt`;

const LEASES = 'select life, beat, serves, gone from chartmesh_life where cluster = :cluster';

const SWAP = `
insert into chartmesh_history (cluster, kind, key, born, revision, at, body)
values (:cluster, '/', '${RETENTION_PREFIX}' || :kind, 0, 0, :was + 1, cast(:body as blob))
on conflict (cluster, kind, key, born, revision)
do update set at = excluded.at, body = excluded.body where at = :was`;

interface LeaseColumns {
  readonly life: number;
  readonly beat: number;
  readonly serves: string;
  readonly gone: number;
}

export function readRetention(statements: Statements, kinds: readonly string[]): StoredRetentions {
  const [time] = statements.all<{ now: number }>(`select ${NOW} as now, :cluster`);
  return {
    now: time?.now ?? 0,
    rows: kinds.flatMap((kind) => statements.all<RetentionRow>(READ, { kind })),
    leases: statements.all<LeaseColumns>(LEASES).map(leaseIn),
  };
}

function leaseIn({ life, beat, serves, gone }: LeaseColumns): StoredLease {
  return { life, beat, serves: JSON.parse(serves), hasEnded: gone !== 0 };
}

/** Implements `EntityStore.leasesOf`. */
export function leasesIn(connection: Connection, cluster: string): readonly StoredLease[] {
  return connection.all<LeaseColumns>(LEASES, { cluster }).map(leaseIn);
}

/**
 * Replaces the kind's retention row by compare-and-swap. It does not apply `historyMs`, which is
 * stored in a separate row that the caller must update.
 */
export function swapRetention(statements: Statements, { kind, was, body }: RetentionSwap): boolean {
  return statements.run(SWAP, { kind, was, body }) > 0;
}

/** Implements `EntityStore.retentionOf`. */
export function retentionIn(connection: Connection, cluster: string, kind: string): string | null {
  if (!hasTable(connection, 'chartmesh_history')) return null;
  const query = `select cast(body as text) as body from ${OWN_ROW}`;
  return connection.all<{ body: string }>(query, { cluster, kind })[0]?.body ?? null;
}
